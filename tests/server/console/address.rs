//! The page of an address.

use postrider_proto::v1::Mailbox;
use postrider_test_support::visitor::Visitor;

use super::{KEY, System, access::with_clients, email_about};

#[tokio::test]
async fn an_address_has_its_emails_and_its_suppressions_which_an_operator_removes_there() {
    let system = System::start().await;
    let mut to_both = email_about("first@example.net", "Welcome");
    to_both.email.as_mut().unwrap().cc.push(Mailbox { address: "Ada+1@example.net".into(), name: String::new() });
    system.sent(to_both).await;
    system.sent(email_about("nada+1@example.net", "Somebody else")).await;
    let api = with_clients(&system).await;
    let (operator, reader) = (Visitor::signed_in(&system.app, KEY).await, Visitor::signed_in(&api, "inspect").await);
    let (address, page) = ("address=ada%2B1%40example.net", "address?address=ada%2B1%40example.net");
    let shown = operator.get(page).await;
    shown.assert(200, "ada+1@example.net Not suppressed");
    shown.assert(200, "Welcome Ada+1@example.net and 1 more");
    assert!(!shown.text().contains("Somebody else"), "{}", shown.text());

    for (fields, clients) in [("client=shop&detail=by+phone", "client shop"), ("client=", "all clients")] {
        operator.post("add-suppression", &format!("{address}&{fields}")).await;
        reader.get(page).await.assert(200, &format!("Suppressed for {clients}"));
        for list in ["messages?search=ada%2B1@example.net", "messages?recipient=ada%2B1@example.net"] {
            let found = reader.get(list).await;
            found.assert(200, &format!("ada+1@example.net is suppressed for {clients}."));
            assert!(found.body.contains(&format!(r#"href="{page}">Show the address"#)), "{}", found.body);
        }
    }
    let read = reader.get(page).await;
    read.assert(200, "shop Manual by phone 20");
    assert!(!read.text().contains("Remove…") && !read.text().contains("Suppress…"), "{}", read.text());
    assert!(reader.get("suppressions").await.body.contains(&format!(r#"href="{page}""#)));

    for left in ["Suppressed for client shop", "Not suppressed"] {
        let body = operator.get(page).await.body;
        let link = body.split('"').find(|link| link.starts_with("remove-suppression")).unwrap().replace("&amp;", "&");
        let form = operator.get(&link).await.hidden_fields();
        assert_eq!(operator.post("remove-suppression", &form).await.header("location"), page);
        operator.get(page).await.assert(200, left);
    }
    tokio::join!(system.app.finish(), api.finish());
}
