//! Tests the axes, bars and texts of charts.

use std::time::Duration;

use postrider_monitoring::wording::{decimal, milliseconds};
use postrider_store::ClientCounts;
use time::macros::datetime;

use super::{axis::ValueAxis, *};

/// Statistics without any traffic, for a period of `hours` that ends at 10:00:15.
fn empty(hours: u64, step_minutes: u64) -> Statistics {
    let intervals = (hours * 60 / step_minutes) as usize + 1;
    Statistics {
        start: datetime!(2026-03-01 10:00 UTC) - Duration::from_secs(hours * 3600),
        step: Duration::from_secs(step_minutes * 60),
        now: datetime!(2026-03-01 10:00:15 UTC),
        accepted: vec![0; intervals],
        unfinished: vec![None; intervals],
        providers: ["<a>", "<b>"].map(|name| (name.to_owned(), vec![Default::default(); intervals])).into(),
    }
}

#[track_caller]
fn assert_has(markup: &str, part: &str) {
    assert!(markup.contains(part), "{part} is not in {markup}");
}

#[test]
fn values_on_axes_are_round() {
    for (above, below, expected) in [
        (0, 0, "0|1"),
        (3, 0, "0|1|2|3"),
        (41, 2, "0|20|40|60"),
        (41, 25, "20|0|20|40|60"),
        (1900, 0, "0|500|1k|1.5k|2k"),
        (2_100_000, 0, "0|1M|2M|3M"),
    ] {
        let labels = Vec::from_iter(ValueAxis::new(above, below).ticks().map(|(_, label)| label));
        assert_eq!(labels.join("|"), expected);
    }
}

#[test]
fn times_on_axes_are_round() {
    for (statistics, expected) in [
        (empty(1, 1), "09:00 09:15 09:30 09:45 10:00"),
        (empty(6, 5), "04:00 06:00 08:00 10:00"),
        (empty(24, 20), "12:00 18:00 00:00 06:00"),
        (empty(154, 60), "Mon Tue Wed Thu Fri Sat Sun"),
    ] {
        let ticks = TimeAxis::new(statistics.start, statistics.step, statistics.now).ticks();
        assert_eq!(ticks.map(|(_, label)| label).collect::<Vec<_>>().join(" "), expected);
    }
}

#[test]
fn numbers_are_rounded_and_grouped() {
    let numbers = [0.0, 0.05, 2.54, 10.4, 999.0, 999.5, 123456.0, 1234567.0].map(decimal);
    assert_eq!(numbers, ["0", "0.05", "2.5", "10", "999", "1,000", "123,456", "1,234,567"]);
    assert_eq!([0.25, 999.6, 1240.0].map(milliseconds), ["0.25 ms", "1 s", "1.2 s"]);
}

#[test]
fn the_current_interval_has_no_bar_before_its_first_email() {
    let mut statistics = empty(1, 1);
    statistics.providers.get_mut("<b>").unwrap()[59].sent = 35;
    let chart = emails(&statistics, None, &[]).into_string();
    assert_has(&chart, r#"<path class="color-1" d="M59.1 0h.8v35h-.8z">"#);
    assert_has(&chart, "<title>09:59–10:00\n&lt;b&gt;: 35</title>");
    assert_has(&chart, "&lt;b&gt;: highest 35 at 09:59.");
    assert!(!chart.contains("&lt;a") && !chart.contains("<b>") && !chart.contains("–now"));
}

#[test]
fn bounces_that_were_read_in_the_next_interval_stay_in_their_own() {
    let statistics = empty(1, 1);
    let mut intervals = vec![ClientCounts::default(); 61];
    intervals[10].bounced = 2;
    let shop = ClientActivity { client: "shop".into(), total: intervals[10], intervals, refusals: Vec::new() };
    let Statistics { start, step, now, .. } = statistics;
    let later = ClientStatistics { start: start + step, step, now: now + step, clients: vec![shop] };
    assert_has(&emails(&statistics, Some(&later), &[]).into_string(), "<title>09:11–09:12\nBounced: 2</title>");
}

#[test]
fn a_chart_without_data_has_no_axes() {
    let statistics = empty(1, 1);
    let charts = [emails(&statistics, None, &[]), failures(&statistics, &[]), backlog(&statistics)];
    let markup = charts.map(Html::into_string).concat();
    assert_eq!((markup.matches("no-data").count(), markup.matches("<svg").count()), (2, 0));
}

#[test]
fn the_stylesheet_defines_each_color() {
    for class in COLORS {
        assert_has(include_str!("../assets/charts.css"), &format!(".{class} {{"));
    }
}
