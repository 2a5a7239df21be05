//! The page `resend`, and what the scope `support` may do in the console.

use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::email_to,
    visitor::{Answer, Visitor},
};

use super::{ADA, BOB, OTHER, System, to_three};

fn copy_of(answer: &Answer) -> &str {
    answer.header("location").strip_prefix("message?id=").unwrap_or_else(|| panic!("{}", answer.text()))
}

#[tokio::test]
async fn the_recipient_that_was_not_reached_is_selected_and_a_double_click_sends_one_copy() {
    let system = System::start().await;
    let first = system.sent_with_fault(to_three(), "reject:bob@*", Status::SuccessSent).await;
    let (app, beside) = tokio::join!(system.with_clients(|setup| setup), system.with_clients(|setup| setup));
    let mut visitor = Visitor::signed_in(&app, "support").await;
    assert!(visitor.get(&format!("message?id={first}")).await.body.contains(&format!("href=\"resend?id={first}\"")));
    let form = visitor.get(&format!("resend?id={first}")).await;
    form.assert(200, "ada@example.org Sent bob@example.org Not arrived");
    assert!(form.body.contains("value=\"bob@example.org\" checked") && !form.body.contains("name=\"to\""));

    let (fields, elsewhere) = (format!("{}&recipient={BOB}", form.hidden_fields()), visitor.at(&beside));
    let (one, other) = tokio::join!(visitor.post("resend", &fields), elsewhere.post("resend", &fields));
    let copy = copy_of(&one);
    assert_eq!((copy_of(&other), system.count("message").await), (copy, 2));
    assert_eq!(system.received(copy).await.0, [BOB]);
    let changed = visitor.post("resend", &format!("{}&recipient=all", form.hidden_fields())).await;
    changed.assert(409, "this form had already sent a copy");
    changed.assert(409, "It was already sent again");

    assert!(visitor.get(&format!("message?id={first}")).await.body.contains(&format!("message?id={copy}")));
    visitor.cookie += &format!("; {}", one.cookie());
    let page = visitor.get(&format!("message?id={copy}")).await;
    page.assert(200, "This is the copy");
    assert!(page.body.contains(&format!("message?id={first}")));
    visitor.get(&format!("audit?message={copy}")).await.assert(200, "1 message, to one of its recipients");
    tokio::join!(system.app.finish(), app.finish(), beside.finish());
}

#[tokio::test]
async fn the_form_warns_of_a_duplicate_and_asks_again_after_another_copy() {
    let system = System::start().await;
    let first = system.sent(email_to(ADA)).await;
    let (app, beside) = tokio::join!(system.with_clients(|setup| setup), system.with_clients(|setup| setup));
    let visitor = Visitor::signed_in(&app, "operate").await;
    let open = async || visitor.get(&format!("resend?id={first}")).await;
    let (stale, other) = (open().await, open().await);
    stale.assert(200, "The email may arrive twice: ada@example.org may have got it already.");

    let extra = visitor.post("resend", &format!("{}&to={OTHER}&counts_for=nobody", other.hidden_fields())).await;
    let question = visitor.post("resend", &stale.hidden_fields()).await;
    question.assert(409, "Nothing was sent: another copy was made meanwhile");
    assert!(question.body.contains(&format!("message?id={}", copy_of(&extra))));
    assert_eq!(system.count("message").await, 2);
    let copy = copy_of(&visitor.post("resend", &question.hidden_fields()).await).to_owned();
    assert_eq!(system.received(&copy).await.0, [ADA]);

    let refused = visitor.post("resend", &open().await.hidden_fields()).await;
    refused.assert(409, "A recipient has a copy already");

    // Of two forms that two processes get together, one sends a copy.
    let open = async || visitor.get(&format!("resend?id={copy}")).await;
    let (one, other, elsewhere) = (open().await.hidden_fields(), open().await.hidden_fields(), visitor.at(&beside));
    let (one, other) = tokio::join!(visitor.post("resend", &one), elsewhere.post("resend", &other));
    let (sent, refused) = if one.status == 303 { (one, other) } else { (other, one) };
    refused.assert(409, "another copy was made meanwhile");
    system.received(copy_of(&sent)).await;
    assert_eq!(system.count("message").await, 4);
    tokio::join!(system.app.finish(), app.finish(), beside.finish());
}

#[tokio::test]
async fn a_suppressed_address_is_pointed_out_and_operate_corrects_or_removes_it() {
    let system = System::start().await;
    let (first, app) = (system.sent(email_to(ADA)).await, system.with_clients(|setup| setup).await);
    system.suppress(ADA, "").await;
    system.suppress(BOB, "").await;
    let (support, operator) = (Visitor::signed_in(&app, "support").await, Visitor::signed_in(&app, "operate").await);
    let page = format!("resend?id={first}");
    let form = support.get(&page).await;
    form.assert(200, "ada@example.org is on the suppression list");
    assert!(
        !form.text().contains("Send again") && !form.text().contains("Remove from the list and"),
        "{}",
        form.text()
    );
    for fields in [format!("to={OTHER}&counts_for=nobody"), format!("recipient={OTHER}"), "remove=shown:".to_owned()] {
        support.post("resend", &format!("{}&{fields}", form.hidden_fields())).await.assert(403, "scope operate");
    }

    let submit = async |fields: &str| {
        let form = operator.get(&page).await;
        form.assert(200, "Remove from the list and send again");
        operator.post("resend", &format!("{}&{fields}", form.hidden_fields())).await
    };
    submit("to=").await.assert(409, "Nothing was sent");
    submit("to=ada").await.assert(400, "has no");
    // The page had not shown the entry of this address.
    submit(&format!("to={BOB}&counts_for=nobody&remove=shown:"))
        .await
        .assert(409, "bob@example.org is on the suppression list");
    assert_eq!((system.count("message").await, system.count("suppression").await), (1, 2));
    assert_eq!(system.received(copy_of(&submit(&format!("to={OTHER}&counts_for=nobody")).await)).await.0, [OTHER]);
    assert_eq!(system.received(copy_of(&submit("remove=shown:").await)).await.0, [ADA]);
    assert_eq!(system.count("suppression").await, 1);

    system.app.database.execute("update message set content = ''").await;
    operator.get(&page).await.assert(200, "The email cannot be sent again");
    tokio::join!(system.app.finish(), app.finish());
}

/// The names in the arms of the `match` of a function that routes requests.
fn routes(function: &str) -> Vec<&'static str> {
    let source = include_str!("../../../src/console/lib.rs").split_once(&format!("async fn {function}(")).unwrap().1;
    let arms = source.lines().take_while(|line| *line != "}").filter_map(|line| Some(line.split_once(" => ")?.0));
    arms.flat_map(|pattern| pattern.split('"').skip(1).step_by(2)).collect()
}

#[tokio::test]
#[ignore = "slow"]
async fn support_reads_like_inspect_and_changes_nothing_but_by_a_copy_or_one_retry() {
    let system = System::start().await;
    let ids = [system.failed(email_to(ADA)).await, system.failed(email_to(BOB)).await];
    let app = system.with_clients(|setup| setup).await;
    let (support, reader) = (Visitor::signed_in(&app, "support").await, Visitor::signed_in(&app, "inspect").await);
    let (pages, actions, one) = (routes("show"), routes("change"), format!("id={}", ids[0]));
    assert!(pages.contains(&"audit") && actions.contains(&"provider-mode"), "{pages:?} {actions:?}");
    let is_for_support = |page: &str| ["resend", "retry"].contains(&page);
    for page in pages {
        let url = format!("{page}?{one}");
        let (ours, theirs) = (support.get(&url).await.status, reader.get(&url).await.status);
        assert!(if is_for_support(page) { (ours, theirs) == (200, 403) } else { ours == theirs }, "{page}: {ours}");
    }
    for page in actions {
        if is_for_support(page) {
            reader.post(page, &one).await.assert(403, "scope support");
        } else {
            support.post(page, &one).await.assert(403, "scope operate");
        }
    }
    for selection in ["all=1".to_owned(), format!("{one}&all=1"), format!("{one}&id={}", ids[1])] {
        support.get(&format!("retry?{selection}")).await.assert(403, "scope operate");
        support.post("retry", &selection).await.assert(403, "scope operate");
    }
    assert_eq!(system.count("audit_log where action not in ('SIGN_IN', 'VIEW_CONTENT')").await, 0);
    let page = support.get(&format!("message?{one}")).await;
    assert!(page.body.contains("href=\"retry?") && !page.body.contains("href=\"cancel?"));
    assert_eq!(support.confirm("retry", &one).await.status, 303);
    system.received(&ids[0]).await;
    tokio::join!(system.app.finish(), app.finish());
}

#[tokio::test]
async fn a_correction_needs_its_recipient_takes_a_pasted_name_and_says_that_it_has_removed_nothing() {
    let system = System::start().await;
    let (first, app) = (system.failed(to_three()).await, system.with_clients(|setup| setup).await);
    system.suppress(BOB, "").await;
    let mut operator = Visitor::signed_in(&app, "operate").await;
    let form = operator.get(&format!("resend?id={first}")).await.hidden_fields();
    let for_all = operator.post("resend", &format!("{form}&recipient=all&to={OTHER}&counts_for=")).await;
    for_all.assert(400, "needs a choice");

    let sent = operator.post("resend", &format!("{form}&counts_for={BOB}&to=Bo+%3C{OTHER}%3E&remove=shown:")).await;
    assert_eq!(system.received(copy_of(&sent)).await.0, [OTHER]);
    operator.cookie += &format!("; {}", sent.cookie());
    let page = operator.get(sent.header("location")).await;
    page.assert(200, "It counts for bob@example.org. Nothing was removed from the suppression list");
    tokio::join!(system.app.finish(), app.finish());
}
