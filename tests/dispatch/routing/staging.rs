//! The manual's settings for staging.

use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{Mailbox, Status};
use postrider_test_support::{app::TestApp, caller::email_to, documents::blocks, setup::Setup};

use super::taken_by;

#[tokio::test]
async fn only_the_domain_of_the_team_reaches_the_real_provider() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let recipe = blocks("docs/testing.md", "toml").pop().unwrap();
    let chains_and_routes = &recipe[recipe.find("[chains]").unwrap()..];
    let setup = Setup::new().smtp("mailpit", relay.address()).smtp("real", relay.address());
    let app = TestApp::start(&setup.unset("chains.default").toml(chains_and_routes)).await;

    let mut mixed = email_to("bob@team.example");
    mixed.email.as_mut().unwrap().bcc.push(Mailbox { address: "eve@example.net".into(), name: String::new() });
    let (colleague, customer) = (email_to("ada@team.example"), email_to("ada@example.net"));
    for (request, expected) in [(colleague, "real"), (customer, "mailpit"), (mixed, "mailpit")] {
        assert_eq!(taken_by(&app.wait_for(&app.send(request).await, Status::SuccessSent).await), expected);
    }
    app.finish().await;
}
