//! What the console shows of an email that was sent again, and which buttons it offers.

use postrider_proto::v1::{EmailResult, SendEmailRequest, UnknownOutcomePolicy};
use postrider_test_support::caller::until;

use super::{
    ARCHIVE, Further, Kind, Shop, customer, invoice,
    not_arrived::{bounce, send},
};

async fn shop() -> Shop {
    Box::pin(Shop::start(Kind::Gateway, None, |setup| setup.set("providers.first.idempotency", "0s"))).await
}

async fn copy(shop: &Shop, id: &str, options: &str) -> String {
    shop.run(format!("resend {id} {options}").trim_end()).await.expect_success();
    shop.wait_until_idle().await;
    shop.app.status(id).await.copies.pop().unwrap()
}

/// The badges of a list, from its first row to its last.
async fn badges(shop: &Shop, page: &str) -> Vec<String> {
    let body = shop.console.get(page).await.body;
    let cells = body.split(r#"data-label="Result""#).skip(1);
    cells.map(|cell| cell.split_once("badge").unwrap().1.split(['>', '<']).nth(1).unwrap().to_owned()).collect()
}

#[tokio::test]
async fn each_try_has_its_own_result_in_a_search_and_the_original_names_all_copies() {
    let shop = shop().await;
    let ada = customer(0);
    let original = send(&shop, invoice(0, Further::Nobody)).await;
    bounce(&shop, &original, &ada).await;
    let second = copy(&shop, &original, "").await;
    bounce(&shop, &second, &ada).await;
    let third = copy(&shop, &second, "").await;
    shop.report_deliveries(&third).await;

    assert_eq!(badges(&shop, &format!("messages?search={ada}")).await, ["Delivered", "Not arrived", "Not arrived"]);
    assert_eq!(badges(&shop, "messages?result=DELIVERED").await, ["Delivered"]);
    let page = shop.console.get(&format!("message?id={original}")).await;
    let (_, history) = page.body.split_once(r#"id="history""#).unwrap();
    assert!(history.contains(&second) && history.contains(&third), "{history}");
    shop.console.get("messages?delivery=BOUNCED").await.assert(200, "Filtered 2");
    shop.app.finish().await;
}

#[tokio::test]
async fn the_original_has_the_buttons_of_its_uncertain_copy_and_shows_the_confirmation() {
    let shop = shop().await;
    let held =
        SendEmailRequest { unknown_outcome_policy: UnknownOutcomePolicy::Hold.into(), ..invoice(0, Further::Nobody) };
    let original = send(&shop, held).await;
    bounce(&shop, &original, &customer(0)).await;
    shop.first.set_fault("status:502");
    let uncertain = copy(&shop, &original, "").await;
    let page = shop.console.get(&format!("message?id={original}")).await;
    for action in ["retry", "confirm", "cancel"] {
        assert!(page.body.contains(&format!(r#"href="{action}?id={uncertain}"#)), "{action}: {}", page.body);
    }

    let fields = shop.console.get(&format!("confirm?id={uncertain}")).await.hidden_fields();
    let long_note = "x".repeat(201);
    let refused = shop.console.post("confirm", &format!("{fields}&note={long_note}")).await;
    refused.assert(400, "is not one line of up to 200 characters");
    assert!(refused.body.contains(&format!(r#"value="{long_note}""#)), "{}", refused.body);
    assert_eq!(shop.console.post("confirm", &format!("{}&note=ticket-7", refused.hidden_fields())).await.status, 303);

    assert_eq!(shop.app.status(&original).await.result(), EmailResult::Sent);
    shop.console.get(&format!("message?id={original}")).await.assert(200, "says that it was sent: ticket-7");
    let history = shop.console.get(&format!("message?id={uncertain}")).await.text();
    let (_, confirmation) = history.rsplit_once("Confirmed as sent").unwrap();
    assert!(!confirmation.contains("took") && !confirmation.trim().starts_with("confirmed"), "{confirmation}");
    shop.app.finish().await;
}

#[tokio::test]
async fn a_corrected_address_is_named_in_its_export_and_can_be_corrected_again() {
    let shop = shop().await;
    let (mistyped, right) = (customer(0), customer(1));
    let original = send(&shop, invoice(0, Further::Bcc)).await;
    bounce(&shop, &original, &mistyped).await;
    let corrected = copy(&shop, &original, &format!("--to {right} --in-place-of {mistyped}")).await;
    shop.report_deliveries(&corrected).await;

    let csv = shop.console.get(&format!("export?recipient={mistyped}")).await.body;
    assert!(csv.contains(&format!("its copy went to {right}")) && !csv.contains(ARCHIVE), "{csv}");
    let form = shop.console.get(&format!("resend?id={original}")).await;
    form.assert(200, "Subject Invoice");
    form.assert(200, "You can still send it to another address");
    assert!(!form.body.contains(r#"class="notice bad" role="alert""#), "{}", form.body);
    shop.app.finish().await;
}

#[tokio::test]
async fn removing_the_entry_for_all_clients_leaves_that_of_a_client() {
    let shop = shop().await;
    let address = format!("address={}", customer(0));
    assert_eq!(shop.console.post("add-suppression", &format!("{address}&client=shop")).await.status, 303);
    shop.suppress(&customer(0)).await;
    let form = shop.console.get(&format!("remove-suppression?{address}")).await;
    assert_eq!(shop.console.post("remove-suppression", &form.hidden_fields()).await.status, 303);
    assert_eq!(shop.app.database.scalar::<String>("select string_agg(client, ',') from suppression").await, "shop");
    shop.app.finish().await;
}

#[tokio::test]
async fn a_search_that_finds_only_a_refused_email_offers_the_export_of_that() {
    let shop = shop().await;
    let mut invalid = invoice(0, Further::Bcc);
    invalid.email.as_mut().unwrap().from = None;
    shop.app.try_send(invalid).await.unwrap_err();
    until("it is recorded", || async { shop.app.database.count("refused_email").await == 1 }).await;
    let query = format!("?search={}", customer(0));
    let page = shop.console.get(&format!("messages{query}")).await;
    assert!(page.body.contains(r#"href="export-refused?"#) && !page.body.contains(r#"href="export?"#), "{}", page.body);
    let csv = shop.console.get(&format!("export-refused{query}")).await.body;
    assert!(csv.contains("REFUSED") && !csv.contains(ARCHIVE), "{csv}");
    shop.app.finish().await;
}
