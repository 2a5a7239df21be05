//! Decides how long each stage of an SMTP session may take, from the settings and the patience of an attempt.

use std::time::Duration;

use tokio::time::Instant;

use super::failure::Stage;
use crate::{config, provider::Patience};

/// A server that replies within this time is making progress, and may go on although the patience is used up.
const PROMPT_REPLY: Duration = Duration::from_secs(2);

/// The timeouts in the settings.
#[derive(Clone, Copy, Debug)]
pub(super) struct SmtpTimeouts {
    /// The timeout for connecting, and for the TLS handshake.
    connect: Duration,
    /// The timeout for the reply to a command.
    command: Duration,
    /// The timeout for the reply to the final dot.
    data: Duration,
    is_command_set: bool,
    is_data_set: bool,
}

/// The timeouts of one envelope or check.
#[derive(Clone, Copy, Debug)]
pub(super) struct StageTimeouts {
    settings: SmtpTimeouts,
    patience: Patience,
    started_at: Instant,
    /// The deadline of the whole send attempt.
    pub(super) deadline: Instant,
}

impl SmtpTimeouts {
    pub(super) fn new(settings: &config::SmtpProvider) -> Self {
        Self {
            connect: settings.connect_timeout,
            command: settings.max_command_wait(),
            data: settings.max_data_wait(),
            is_command_set: settings.command_timeout.is_some(),
            is_data_set: settings.data_timeout.is_some(),
        }
    }

    /// The timeouts of an envelope or check that begins now. A timeout that the user has set overrides the patience.
    pub(super) fn start(self, patience: Patience, deadline: Instant) -> StageTimeouts {
        let patience = Patience {
            before_content: patience.before_content.filter(|_| !self.is_command_set),
            after_content: patience.after_content.filter(|_| !self.is_data_set),
        };
        StageTimeouts { settings: self, patience, started_at: Instant::now(), deadline }
    }
}

impl StageTimeouts {
    /// Returns the deadline of a stage that begins now. RFC 5321, section 4.5.3.2, asks for 5 minutes for the greeting
    /// and most commands, 2 for DATA, 3 for each block of the content and 10 after the final dot. Here `command` takes
    /// the place of the 5 minutes. So DATA gets 2/5 of `command`, and a block of the content gets 3/5.
    pub(super) fn until(&self, stage: Stage) -> Instant {
        let SmtpTimeouts { connect, command, data, .. } = self.settings;
        let timeout = match stage {
            Stage::Connect | Stage::Tls => connect,
            Stage::Banner | Stage::Hello | Stage::Auth | Stage::Mail | Stage::Rcpt => command,
            Stage::Data => command * 2 / 5,
            Stage::Body => command * 3 / 5,
            Stage::FinalDot => data,
        };
        self.latest_end(stage).min(Instant::now() + timeout)
    }

    /// When the patience for a stage that begins now is used up, or else the deadline of the attempt.
    pub(super) fn latest_end(&self, stage: Stage) -> Instant {
        self.patience_left(stage).map_or(self.deadline, |left| self.deadline.min(Instant::now() + left))
    }

    fn patience_left(&self, stage: Stage) -> Option<Duration> {
        if stage == Stage::FinalDot {
            return self.patience.after_content;
        }
        let total = self.patience.before_content?;
        let left = total.saturating_sub(self.started_at.elapsed());
        let while_prompt = left.max(PROMPT_REPLY.min(total));
        let may_connect_slowly = self.settings.connect > total;
        match stage {
            Stage::Body => Some(total),
            // A long list of recipients takes its time.
            Stage::Rcpt | Stage::Data => Some(while_prompt),
            Stage::Connect | Stage::Tls if may_connect_slowly => None,
            _ if may_connect_slowly => Some(while_prompt),
            _ => Some(left),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Stage::*, *};

    const STAGES: [Stage; 10] = [Connect, Tls, Banner, Hello, Auth, Mail, Rcpt, Data, Body, FinalDot];

    #[tokio::test(start_paused = true)]
    async fn a_stage_ends_with_its_timeout_the_patience_or_the_deadline() {
        let seconds = Duration::from_secs;
        let full = Patience::default();
        let short = Patience { before_content: Some(seconds(12)), after_content: Some(seconds(60)) };
        let usual = || config::SmtpProvider::new("relay.example");
        let with_command = config::SmtpProvider { command_timeout: Some(seconds(300)), ..usual() };
        let with_data = config::SmtpProvider { data_timeout: Some(seconds(600)), ..usual() };
        let with_connect = config::SmtpProvider { connect_timeout: seconds(30), ..usual() };
        let table = [
            (usual(), full, 0, 3600, [10, 10, 300, 300, 300, 300, 300, 120, 180, 600]),
            (usual(), full, 0, 480, [10, 10, 300, 300, 300, 300, 300, 120, 180, 480]),
            (usual(), short, 0, 3600, [10, 10, 12, 12, 12, 12, 12, 12, 12, 60]),
            (usual(), short, 0, 11, [10, 10, 11, 11, 11, 11, 11, 11, 11, 11]),
            (usual(), short, 7, 3600, [5, 5, 5, 5, 5, 5, 5, 5, 12, 60]),
            (usual(), short, 40, 3600, [0, 0, 0, 0, 0, 0, 2, 2, 12, 60]),
            (with_command, short, 40, 3600, [10, 10, 300, 300, 300, 300, 300, 120, 180, 60]),
            (with_data, short, 0, 3600, [10, 10, 12, 12, 12, 12, 12, 12, 12, 600]),
            (with_connect.clone(), short, 0, 3600, [30, 30, 12, 12, 12, 12, 12, 12, 12, 60]),
            (with_connect, short, 25, 3600, [30, 30, 2, 2, 2, 2, 2, 2, 12, 60]),
        ];
        for (row, (settings, patience, elapsed, deadline, expected)) in table.into_iter().enumerate() {
            let timeouts = SmtpTimeouts::new(&settings).start(patience, Instant::now() + seconds(deadline));
            tokio::time::advance(seconds(elapsed)).await;
            assert_eq!(STAGES.map(|stage| (timeouts.until(stage) - Instant::now()).as_secs()), expected, "row {row}");
        }
    }
}
