//! Sends a test notice for an operator.

use std::time::Duration;

use futures_util::future::join_all;
use postrider_store::{Actor, AuditAction};
use tokio::time::timeout;

use super::{Error, Operator, audit::target};
use crate::{
    checks::ANSWER_TIMEOUT,
    notice::{Channel, ChannelTest, NoticeSender},
};

/// The time limit for testing one channel (email or webhook). This process may ask another one to send the email, and
/// waits up to `ANSWER_TIMEOUT` for its answer.
const CHANNEL_TIMEOUT: Duration = ANSWER_TIMEOUT.saturating_add(Duration::from_secs(3));

impl Operator {
    /// Sets the sender that is used for test notices.
    pub fn with_notice_sender(self, sender: NoticeSender) -> Self {
        Self { notice_sender: Some(sender), ..self }
    }

    /// Sends a test notice on each channel in this process's settings.
    pub async fn test_alerts(&self, actor: &Actor) -> Result<Vec<ChannelTest>, Error> {
        let Some(sender) = self.notice_sender.as_ref().filter(|sender| !sender.channels().is_empty()) else {
            return Err(Error::invalid(
                "alerts",
                "the server's settings have neither alerts.to nor alerts.webhook_url",
            ));
        };
        let (operator, actor, sender) = (self.clone(), actor.clone(), sender.clone());
        // The test runs in a separate task, so that the audit log gets the result even if the caller stops waiting.
        let tests = tokio::spawn(async move {
            let target = target::described("test notice".to_owned());
            let entry = operator.begin_audit(&actor, AuditAction::TestAlerts, target).await?;
            let channel_tests = sender.channels().into_iter().map(|channel| test_channel(sender.clone(), channel));
            let tests = join_all(channel_tests).await;
            entry.close(Ok::<_, Error>(tests), |tests: &Vec<ChannelTest>| describe(tests)).await
        });
        tests.await.map_err(|_| Error::panicked())?
    }
}

/// Tests one channel. After the time limit, the send continues in the background and may try further providers.
async fn test_channel(sender: NoticeSender, channel: Channel) -> ChannelTest {
    let task = tokio::spawn(async move { sender.test(channel).await });
    if let Ok(Ok(test)) = timeout(CHANNEL_TIMEOUT, task).await {
        return test;
    }
    let detail = format!("no result within {} s; the notice may still arrive", CHANNEL_TIMEOUT.as_secs());
    ChannelTest { channel, has_failed: true, detail }
}

fn describe(tests: &[ChannelTest]) -> String {
    let results = tests.iter().map(|test| {
        let result = if test.has_failed { "failed" } else { "sent" };
        format!("{} {result}", test.channel.as_str())
    });
    results.collect::<Vec<_>>().join(", ")
}
