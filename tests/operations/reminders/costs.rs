//! `make reminders` prints what the same emails cost PostgreSQL if they were accepted on 7 days, and on 400.

use std::{fs, time::Duration};

use postrider_email::delivery::DeliveryEventKind;
use postrider_proto::v1::{BatchGetStatusRequest, Status, email_service_client::EmailServiceClient};
use postrider_test_support::{caller::email_to, process::Process};

use super::{Site, command};

/// The unit of the times in `/proc/PID/stat`.
const TICK: Duration = Duration::from_millis(10);

type Costs = Vec<(&'static str, Duration)>;

#[tokio::test]
#[ignore = "a benchmark"]
async fn the_costs_of_many_days() {
    let (few, many) = (measure(7).await, measure(400).await);
    eprintln!("{:<48} {:>10} {:>10} {:>6}", "CPU of PostgreSQL", "7 days", "400 days", "ratio");
    for ((name, few), (_, many)) in few.into_iter().zip(many) {
        eprintln!("{name:<48} {few:>10.1?} {many:>10.1?} {:>6.1}", many.div_duration_f64(few));
    }
}

async fn measure(days: u32) -> Costs {
    let site = Site::new(days, &[]).await;
    let (waiting, sent) = (site.schedule(400).await, site.schedule(400).await);
    for (number, id) in sent.iter().step_by(50).enumerate() {
        let address = format!("person-{}@example.org", number % 4);
        site.database.execute(&format!("update message set recipients = '{{{address}}}' where id = '{id}'")).await;
    }
    let process = Process::start(&site.database, &site.setup).await;
    site.make_due(&sent, "").await;
    site.wait_until_idle().await;
    site.report(&sent, DeliveryEventKind::Delivered).await;
    site.wait_until_idle().await;

    let mut costs = Costs::new();
    let ordinary = async |number| {
        let id = process.send(email_to(&format!("customer-{number}@example.org"))).await;
        process.wait_for(&id, Status::SuccessSent).await;
        site.report(&[id.parse().unwrap()], DeliveryEventKind::Delivered).await;
    };
    costs.push(("an ordinary email with an event and two webhooks", site.cost_of_each(300, ordinary).await));
    let unknown = async |number| site.report_unknown_id(format!("unknown-{number}")).await;
    costs.push(("an event with an unknown ID of the provider", site.cost_of_each(50, unknown).await));
    let batch = async |_| {
        let request =
            BatchGetStatusRequest { message_ids: waiting.iter().step_by(4).map(ToString::to_string).collect() };
        EmailServiceClient::new(process.channel()).batch_get_status(request).await.unwrap();
    };
    costs.push(("BatchGetStatus for 100", site.cost_of_each(20, batch).await));
    let list = async |_| drop(command(&process, "list --recipient person-0@example.org").await);
    costs.push(("the list for one address", site.cost_of_each(10, list).await));
    let report = async |_| drop(command(&process, "report --since 7d").await);
    costs.push(("the report for a week", site.cost_of_each(5, report).await));
    let erase = async |number| drop(command(&process, &format!("erase person-{number}@example.org --yes")).await);
    costs.push(("an erasure by address", site.cost_of_each(4, erase).await));

    let together = site.schedule(2_000).await;
    site.move_send_at(&together).await;
    let burst = async |_| {
        site.wake(&together, "").await;
        site.wait_until_idle().await;
        for ids in together.chunks(50) {
            site.report(ids, DeliveryEventKind::Delivered).await;
        }
    };
    costs.push(("2,000 reminders that are due together, with events", site.cost_of_each(1, burst).await));
    process.finish().await;
    costs
}

impl Site {
    /// The CPU time of the server for each of `count` runs. It includes the webhooks, and the jobs that ran meanwhile.
    async fn cost_of_each(&self, count: u32, work: impl AsyncFn(u32)) -> Duration {
        let before = self.cpu_time();
        for number in 0..count {
            work(number).await;
        }
        self.wait_until_idle().await;
        self.cpu_time().saturating_sub(before) / count
    }

    /// That of the server's processes, including those that have ended.
    fn cpu_time(&self) -> Duration {
        let server = self.server.pid().expect("it runs").to_string();
        let children = fs::read_to_string(format!("/proc/{server}/task/{server}/children")).unwrap();
        let ticks = children.split_whitespace().chain([server.as_str()]).filter_map(|pid| {
            let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
            let times = stat.rsplit_once(") ")?.1.split(' ').skip(11).take(4);
            Some(times.map(|ticks| ticks.parse::<u32>().unwrap()).sum::<u32>())
        });
        TICK * ticks.sum::<u32>()
    }
}
