//! Follows the recipe for reminders that depend on the application's state.

use postrider_devtools::sandbox::{
    Inbox,
    http::{HttpOptions, HttpServer},
};
use postrider_test_support::{caller::until, documents::blocks, intake_source::Shop, setup::Setup};

#[tokio::test]
async fn a_reminder_that_was_deleted_while_postrider_was_stopped_is_not_sent() {
    let inbox = Inbox::default();
    let gateway = HttpServer::start(HttpOptions { inbox: inbox.clone(), ..HttpOptions::default() }).await.unwrap();
    let mut shop = Shop::new("table").await;
    shop.setup = Setup::new().http("gateway", &gateway.url()).set("intake.shop.url", shop.server.url("postgres"));
    // Its first start installs the function.
    shop.start().await.finish().await;
    let [create, insert, delete, hand_over] = &blocks("docs/recipes/reminders.md", "sql")[..] else {
        panic!("four statements")
    };
    shop.execute(create).await;
    for (appointment, address) in [(7, "ada@example.org"), (8, "no address"), (9, "ben@example.org")] {
        shop.execute(&insert.replace("(7,", &format!("({appointment},")).replace("ada@example.org", address)).await;
    }
    shop.execute(hand_over).await;
    assert!(!shop.has("postrider_intake.request").await, "none is due yet");

    shop.execute("update reminder set due_at = now()").await;
    shop.execute(delete).await;
    shop.execute(hand_over).await;
    shop.execute(hand_over).await;
    assert!(shop.has("reminder where appointment_id = 8 and message_id is null and error is not null").await);
    let process = shop.start().await;
    until("the requests are read", || async { !shop.has("postrider_intake.request").await }).await;
    until("the other reminder has arrived", || async { inbox.count() == 1 }).await;
    assert_eq!(inbox.all()[0].recipients, ["ben@example.org"]);
    assert_eq!(shop.outbox.scalar::<String>("select string_agg(priority::text, ',') from message").await, "BULK");
    process.finish().await;
}
