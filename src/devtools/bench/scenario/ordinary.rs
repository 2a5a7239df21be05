//! Measures the whole life of an email at the rates of a small site: the call, the send, a delivery event and two
//! webhooks. At these rates nothing is batched, and the periodic jobs count too.

use std::time::Duration;

use postrider_primitives::rfc3339;
use serde_json::json;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep, timeout},
};

use super::{
    latency::KEEP_ARRIVAL_TIMES,
    status_events::{Received, start_endpoint},
};
use crate::{
    bench::{
        BenchError, Figure, ReportRow, Unit, cpu,
        provider::Protocol,
        service::{SEND_TIMEOUT, TestService, timed_out},
        testbed::Testbed,
    },
    sandbox::events::{EventEndpoint, random_secret},
};

/// The days that have tables, besides the coming ones.
const DAYS: [u16; 3] = [7, 90, 365];

const EMAILS_PER_SECOND: [f64; 2] = [2.0, 50.0];

/// The goal: CPU and memory are at most this many times those of the first week.
const MAX_GROWTH: f64 = 1.5;

/// How often the provider reports the emails that have arrived.
const REPORT_INTERVAL: Duration = Duration::from_millis(100);

pub(super) async fn ordinary(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let mut rows = Vec::new();
    let mut first_week = Vec::new();
    for days in DAYS {
        let mut site = Site::start(testbed, days).await?;
        for (index, rate) in EMAILS_PER_SECOND.into_iter().enumerate() {
            let case = format!("{days} days, {rate} a second");
            testbed.begin_step(&case);
            site.send(rate, testbed.scale.event_phase).await?;
            let mut figures = site.measure(rate, testbed.scale.idle_duration / 2).await?;
            match first_week.get(index) {
                None => first_week.push(figures),
                Some(first) => {
                    std::iter::zip(&mut figures, first)
                        .for_each(|(figure, first)| figure.max = Some(first.value * MAX_GROWTH));
                }
            }
            let known: Vec<Figure> = figures.into_iter().filter(|figure| !figure.value.is_nan()).collect();
            rows.push(ReportRow::new(case, known));
        }
        site.service.finish().await?;
        testbed.remove_schemas().await?;
    }
    Ok(rows)
}

/// A service with delivery events, a webhook and alerts.
struct Site {
    service: TestService,
    events: EventEndpoint,
    webhooks: Received,
    /// How many emails the provider has reported.
    reported: u64,
    _endpoints: JoinSet<()>,
}

impl Site {
    async fn start(testbed: &Testbed<'_>, days: u16) -> Result<Self, BenchError> {
        let mut service = testbed.service(Protocol::Smtp, KEEP_ARRIVAL_TIMES).await?;
        testbed.begin_step(&format!("creating the tables of {days} days"));
        service.schema.create_past_days(days).await?;

        let (webhooks, mut endpoints, secret) = (Received::default(), JoinSet::new(), random_secret());
        let mut environment = start_endpoint("SENT,DELIVERED", webhooks.clone(), &mut endpoints).await?.to_vec();
        let [(_, alerts_url), ..] = start_endpoint("", Received::default(), &mut endpoints).await?;
        environment.extend([
            ("POSTRIDER_ALERTS__WEBHOOK_URL", alerts_url),
            ("POSTRIDER_EVENTS__LISTEN", "127.0.0.1:0".to_owned()),
            ("POSTRIDER_PROVIDERS__SMTP__EVENTS__SECRET", secret.clone()),
            ("POSTRIDER_RETENTION__FINISHED", format!("{}days", days + 1)),
        ]);
        service.start_processes(testbed.program, 1, 1, &environment).await?;
        let events = service.event_endpoint(&secret)?;
        Ok(Self { service, events, webhooks, reported: 0, _endpoints: endpoints })
    }

    /// Returns the CPU time of Postgres for each email, and the private memory of its processes.
    async fn measure(&mut self, rate: f64, time: Duration) -> Result<[Figure; 2], BenchError> {
        let (before, sent_before) = (self.service.cpu_microseconds().await?, self.service.callers.sent());
        self.send(rate, time).await?;
        let after = self.service.cpu_microseconds().await?;
        let [_, postgres_cpu] = cpu::per_item(before, after, self.service.callers.sent() - sent_before);
        let postmaster = self.service.schema.local_backend().await?.and_then(cpu::postmaster_of);
        let memory = postmaster.and_then(cpu::private_megabytes_of_children).unwrap_or(f64::NAN);
        Ok([
            Figure::milliseconds("postgres_cpu", postgres_cpu / 1000.0),
            Figure::new("postgres_memory", memory, Unit::Megabytes),
        ])
    }

    /// Sends emails for that long, and waits until both webhooks of each have arrived.
    async fn send(&mut self, rate: f64, time: Duration) -> Result<(), BenchError> {
        let Self { service, events, reported, .. } = self;
        let reporting = async {
            let end = Instant::now() + time;
            // On a slow machine, emails arrive faster than they are reported, so the time is checked after each.
            while Instant::now() < end {
                if !report_next(service, events, reported).await? {
                    sleep(REPORT_INTERVAL).await;
                }
            }
            Ok::<(), BenchError>(())
        };
        service.callers.send_during(rate, reporting).await?.1?;
        service.wait_for_arrivals(service.callers.sent()).await?;
        while report_next(service, events, reported).await? {}

        let mut webhooks = self.webhooks.subscribe();
        let all = webhooks.wait_for(|count| *count >= 2 * self.reported);
        timeout(SEND_TIMEOUT, all).await.map(drop).map_err(|_| timed_out("webhooks", SEND_TIMEOUT))
    }
}

/// Posts the delivery event of the email after the first `reported`. Returns whether that email has arrived.
async fn report_next(service: &TestService, events: &EventEndpoint, reported: &mut u64) -> Result<bool, BenchError> {
    let Some(mail) = service.inbox.get(*reported) else { return Ok(false) };
    let at = rfc3339::exact(mail.received_at).unwrap_or_default();
    let event = json!({"id": mail.id(), "message_id": mail.id(), "kind": "DELIVERED", "occurred_at": at});
    events.post(json!({"events": [event]}).to_string().into()).await?;
    *reported += 1;
    Ok(true)
}
