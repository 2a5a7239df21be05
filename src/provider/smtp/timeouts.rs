//! Decides how long each stage of an SMTP session may take, from the settings and the failover timeouts of an attempt.

use std::{future::pending, net::SocketAddr, time::Duration};

use parking_lot::Mutex;
use postrider_config as config;
use postrider_net::outbound::DEAD_AFTER;
use tokio::time::{Instant, error::Elapsed, sleep, sleep_until, timeout_at};

use super::failure::Stage;
use crate::{CallProgress, FailoverTimeouts};

/// After this long without a reply, a server counts as silent.
pub(super) const SILENCE: Duration = Duration::from_secs(5);

/// A server that replies within this time is making progress, and may go on after the failover timeout.
const PROMPT_REPLY: Duration = Duration::from_secs(2);

/// How often a silent call looks whether another provider could take the email.
const ALTERNATIVE_INTERVAL: Duration = Duration::from_millis(500);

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
#[derive(Debug)]
pub(super) struct StageTimeouts {
    settings: SmtpTimeouts,
    failover_timeouts: FailoverTimeouts,
    started_at: Instant,
    /// The deadline of the whole send attempt.
    pub(super) deadline: Instant,
    pub(super) progress: CallProgress,
    silence: Mutex<Silence>,
    /// The address of the latest connection that was opened under these timeouts.
    pub(super) address: Mutex<Option<SocketAddr>>,
}

/// Since when the server has answered on no connection, and what we have last waited for.
#[derive(Clone, Copy, Debug)]
struct Silence {
    since: Instant,
    stage: Stage,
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

    /// The timeouts of an envelope or check that begins now. A timeout that the user has set overrides the failover
    /// timeout.
    pub(super) fn start(
        self,
        failover_timeouts: FailoverTimeouts,
        deadline: Instant,
        progress: CallProgress,
    ) -> StageTimeouts {
        let failover_timeouts = FailoverTimeouts {
            before_content: failover_timeouts.before_content.filter(|_| !self.is_command_set),
            after_content: failover_timeouts.after_content.filter(|_| !self.is_data_set),
        };
        let started_at = Instant::now();
        let silence = Mutex::new(Silence { since: started_at, stage: Stage::Connect });
        StageTimeouts {
            settings: self,
            failover_timeouts,
            started_at,
            deadline,
            progress,
            silence,
            address: Mutex::default(),
        }
    }
}

impl StageTimeouts {
    /// Waits for a write or a reply of a stage that begins now.
    pub(super) async fn wait<T>(&self, stage: Stage, future: impl Future<Output = T>) -> Result<T, Elapsed> {
        if stage >= Stage::Body {
            return tokio::select! {
                biased;
                result = self.progress.wait(self.timeout(stage), self.deadline, future) => result,
                elapsed = self.stall_beside_alternative(), if stage == Stage::Body => elapsed,
            };
        }
        self.silence.lock().stage = stage;
        // Before the content, a frozen process gets no extra time to read a reply. Giving up is safer than going on,
        // since another process may have reclaimed the message.
        let output = timeout_at(self.until(stage), future).await?;
        self.silence.lock().since = Instant::now();
        Ok(output)
    }

    /// Completes when the server has been silent for this long before the content. Returns the stage.
    pub(super) async fn silence(&self, duration: Duration) -> Stage {
        loop {
            let Silence { since, stage } = *self.silence.lock();
            if since.elapsed() >= duration {
                return stage;
            }
            sleep_until(since + duration).await;
        }
    }

    /// Like [`Self::silence`], but only once another provider could take the email.
    pub(super) async fn silence_beside_alternative(&self, duration: Duration) -> Stage {
        self.alternative().await;
        self.silence(duration).await
    }

    /// Fails when the upload has stalled, and another provider could take the email.
    async fn stall_beside_alternative<T>(&self) -> Result<T, Elapsed> {
        let elapsed = self.progress.wait(DEAD_AFTER, self.deadline, pending()).await;
        self.alternative().await;
        elapsed
    }

    /// Completes when another provider could take the email, and never if the user has set `command_timeout`.
    async fn alternative(&self) {
        while self.settings.is_command_set || !self.progress.has_alternative() {
            sleep(ALTERNATIVE_INTERVAL).await;
        }
    }

    /// Returns the deadline of a stage that begins now.
    pub(super) fn until(&self, stage: Stage) -> Instant {
        self.progress.extend(self.deadline).min(Instant::now() + self.timeout(stage))
    }

    /// How long the server may be silent in a stage that begins now. RFC 5321, section 4.5.3.2, asks for 5 minutes for
    /// the greeting and most commands, 2 for DATA, 3 for each block of the content and 10 after the final dot. Here
    /// `command` takes the place of the 5 minutes. So DATA gets 2/5 of `command`, and a block of the content gets 3/5.
    pub(super) fn timeout(&self, stage: Stage) -> Duration {
        let SmtpTimeouts { connect, command, data, .. } = self.settings;
        let timeout = match stage {
            Stage::Connect | Stage::Tls => connect,
            Stage::Banner | Stage::Hello | Stage::Auth | Stage::Mail | Stage::Rcpt => command,
            Stage::Data => command * 2 / 5,
            Stage::Body => command * 3 / 5,
            Stage::FinalDot => data,
        };
        self.failover_time_left(stage).map_or(timeout, |left| left.min(timeout))
    }

    /// When the failover timeout for a stage that begins now is used up, or else the deadline of the attempt.
    pub(super) fn latest_end(&self, stage: Stage) -> Instant {
        let deadline = self.progress.extend(self.deadline);
        self.failover_time_left(stage).map_or(deadline, |left| deadline.min(Instant::now() + left))
    }

    fn failover_time_left(&self, stage: Stage) -> Option<Duration> {
        if stage == Stage::FinalDot {
            return self.failover_timeouts.after_content;
        }
        let total = self.failover_timeouts.before_content?;
        let left = total.saturating_sub(self.started_at.elapsed());
        let while_prompt = left.max(PROMPT_REPLY.min(total));
        let may_connect_slowly = self.settings.connect > total;
        match stage {
            // On a line that many uploads share, each advances only every few seconds.
            Stage::Body => Some(total * 2),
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
    async fn a_stage_ends_with_its_timeout_the_failover_timeout_or_the_deadline() {
        let seconds = Duration::from_secs;
        let full = FailoverTimeouts::default();
        let short = FailoverTimeouts { before_content: Some(seconds(12)), after_content: Some(seconds(60)) };
        let usual = || config::SmtpProvider::new("relay.example");
        let with_command = config::SmtpProvider { command_timeout: Some(seconds(300)), ..usual() };
        let with_data = config::SmtpProvider { data_timeout: Some(seconds(600)), ..usual() };
        let with_connect = config::SmtpProvider { connect_timeout: seconds(30), ..usual() };
        let table = [
            (usual(), full, 0, 3600, [10, 10, 300, 300, 300, 300, 300, 120, 180, 600]),
            (usual(), full, 0, 480, [10, 10, 300, 300, 300, 300, 300, 120, 180, 480]),
            (usual(), short, 0, 3600, [10, 10, 12, 12, 12, 12, 12, 12, 24, 60]),
            (usual(), short, 0, 11, [10, 10, 11, 11, 11, 11, 11, 11, 11, 11]),
            (usual(), short, 7, 3600, [5, 5, 5, 5, 5, 5, 5, 5, 24, 60]),
            (usual(), short, 40, 3600, [0, 0, 0, 0, 0, 0, 2, 2, 24, 60]),
            (with_command, short, 40, 3600, [10, 10, 300, 300, 300, 300, 300, 120, 180, 60]),
            (with_data, short, 0, 3600, [10, 10, 12, 12, 12, 12, 12, 12, 24, 600]),
            (with_connect.clone(), short, 0, 3600, [30, 30, 12, 12, 12, 12, 12, 12, 24, 60]),
            (with_connect, short, 25, 3600, [30, 30, 2, 2, 2, 2, 2, 2, 24, 60]),
        ];
        for (row, (settings, failover_timeouts, elapsed, deadline, expected)) in table.into_iter().enumerate() {
            let timeouts = SmtpTimeouts::new(&settings).start(
                failover_timeouts,
                Instant::now() + seconds(deadline),
                Default::default(),
            );
            tokio::time::advance(seconds(elapsed)).await;
            assert_eq!(STAGES.map(|stage| (timeouts.until(stage) - Instant::now()).as_secs()), expected, "row {row}");
        }
    }
}
