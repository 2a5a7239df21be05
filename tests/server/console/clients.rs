//! The emails of each client, and where their figures lead.

use postrider_email::message::ClientId;
use postrider_proto::v1::SendEmailRequest;
use postrider_store::{ClientCounts, StatisticsWriter};
use postrider_test_support::{
    caller::{email_to, until},
    visitor::Visitor,
};

use super::{KEY, System};

/// The targets of the links in a client's row: its name, then each figure that is not zero.
fn links_of(page: &str, client: &str) -> Vec<String> {
    let row = page.split("<tr>").find(|row| row.contains(&format!(">{client}</a></td>"))).expect("a row");
    let links = row.split("</tr>").next().unwrap().split("href=\"").skip(1);
    links.map(|link| link.split('"').next().unwrap().replace("&amp;", "&")).collect()
}

#[tokio::test]
#[ignore = "slow"]
async fn each_figure_of_a_client_leads_to_its_messages_or_to_the_reasons() {
    let system = System::start_with_events().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    system.reported("ada@example.net", "Invoice").await;
    system.reported("bounce@example.net", "Reminder").await;
    system.sent(email_to("other@example.net")).await;
    for _ in 0..2 {
        system.app.try_send(SendEmailRequest::default()).await.unwrap_err();
    }
    let table = "Client Accepted Bounced Refused default 1 0 2 shop 2 1 0";
    until(table, || async { visitor.get("").await.text().contains(table) }).await;

    let overview = visitor.get("").await.body;
    let [page, accepted, bounced]: [String; 3] = links_of(&overview, "shop").try_into().unwrap();
    assert!([&accepted, &bounced].iter().all(|link| link.contains("accepted_after=")), "{accepted} {bounced}");
    let listed = async |link: &str| {
        let list = visitor.get(link).await.text();
        ["ada@", "bounce@", "other@"].map(|address| list.contains(address))
    };
    assert_eq!(listed(&accepted).await, [true, true, false]);
    assert_eq!(listed(&bounced).await, [false, true, false]);
    visitor.get(&page).await.assert(200, "Accepted 2 Refused 0 Bounced 1");
    let [_, _, refused]: [String; 3] = links_of(&overview, "default").try_into().unwrap();
    visitor.get(&refused).await.assert(200, "Why emails were refused INVALID_REQUEST 2");
    visitor.get("clients?client=%3Cb%3E").await.assert(200, "Client &lt;b&gt; 1 hour 6 hours 24 hours No emails");
    system.app.finish().await;
}

#[tokio::test]
async fn the_overview_has_the_busiest_clients_and_their_page_has_all() {
    let system = System::start().await;
    let statistics = &system.app.database.store.statistics;
    for index in 1..=7 {
        let client = ClientId::new(&format!("app-{index}"));
        (0..index).for_each(|_| statistics.count_refusal(&client, "RATE_LIMITED"));
    }
    statistics.count_refusal(&ClientId::new("app-7"), "INVALID_REQUEST");
    StatisticsWriter::new(statistics.clone()).write().await.unwrap();
    let busiest = statistics.clients(24).await.unwrap().clients.remove(0);
    assert_eq!(busiest.total, ClientCounts { refused: 8, ..ClientCounts::default() });
    assert_eq!(busiest.refusals, [("RATE_LIMITED".to_owned(), 7), ("INVALID_REQUEST".to_owned(), 1)]);

    // No provider reports events, so bounces are unknown.
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    let five = "Client Accepted Refused app-7 0 8 app-6 0 6 app-5 0 5 app-4 0 4 app-3 0 3";
    visitor.get("").await.assert(200, &format!("{five} All 7 clients"));
    visitor.get("clients?hours=6").await.assert(200, &format!("{five} app-2 0 2 app-1 0 1"));
    system.app.finish().await;
}
