//! Tests the values, SVG paths and texts of charts.

use time::macros::datetime;

use super::{axis::ValueAxis, chart::paths, *};

/// Statistics without any traffic, for a period of `hours` that ends at 10:00:15.
fn empty(hours: u64, step_minutes: u64) -> Statistics {
    let intervals = (hours * 60 / step_minutes) as usize + 1;
    Statistics {
        start: datetime!(2026-03-01 10:00 UTC) - Duration::from_secs(hours * 3600),
        step: Duration::from_secs(step_minutes * 60),
        now: datetime!(2026-03-01 10:00:15 UTC),
        accepted: vec![0; intervals],
        unfinished: vec![None; intervals],
        providers: ["<a>", "<b>"].map(|name| (name.to_owned(), vec![AttemptCounts::default(); intervals])).into(),
    }
}

fn render_all(statistics: &Statistics) -> [String; 6] {
    let [emails, statuses] = activity_charts(statistics);
    let [sent, failures, median, p95] = provider_charts(statistics);
    [emails, statuses, sent, failures, median, p95].map(|chart| chart.render().into_string())
}

fn labels(axis: ValueAxis) -> String {
    axis.ticks().map(|(_, label)| label).collect::<Vec<_>>().join("|")
}

#[track_caller]
fn assert_has(markup: &str, part: &str) {
    assert!(markup.contains(part), "{part} is not in {markup}");
}

#[test]
fn values_on_axes_are_round() {
    for (max, expected) in [
        (0.0, "0|1"),
        (0.05, "0|0.02|0.04|0.06"),
        (3.0, "0|1|2|3"),
        (41.0, "0|20|40|60"),
        (1900.0, "0|500|1k|1.5k|2k"),
        (2.1e6, "0|1M|2M|3M"),
    ] {
        assert_eq!(labels(ValueAxis::linear([max].into_iter())), expected);
    }
    assert_eq!(labels(ValueAxis::logarithmic([85.0, 9000.0].into_iter())), "10 ms|100 ms|1 s|10 s");
    assert_eq!(labels(ValueAxis::logarithmic([1.0].into_iter())), "1 ms|10 ms");
}

#[test]
fn times_on_axes_are_round() {
    for (statistics, expected) in [
        (empty(1, 1), "09:00 09:15 09:30 09:45 10:00"),
        (empty(6, 5), "04:00 06:00 08:00 10:00"),
        (empty(24, 20), "12:00 18:00 00:00 06:00"),
        (empty(154, 60), "Mon Tue Wed Thu Fri Sat Sun"),
    ] {
        assert_eq!(time_axis(&statistics).ticks().map(|(_, label)| label).collect::<Vec<_>>().join(" "), expected);
    }
}

#[test]
fn numbers_are_rounded_and_grouped() {
    let numbers = [0.0, 0.05, 2.54, 10.4, 999.0, 999.5, 123456.0, 1234567.0].map(decimal);
    assert_eq!(numbers, ["0", "0.05", "2.5", "10", "999", "1,000", "123,456", "1,234,567"]);
    assert_eq!([0.25, 999.6, 1240.0].map(milliseconds), ["0.25 ms", "1 s", "1.2 s"]);
}

#[test]
fn a_line_has_gaps_for_missing_values_and_dots_for_single_ones() {
    let points = [Some(0.0), Some(0.0), Some(0.0), Some(4.0), None, Some(1.0), None, Some(2.0), Some(3.0)];
    let (line, dots) = paths(&points, ValueAxis::Linear { step: 1.0, gaps: 4 });
    assert_eq!((&*line, &*dots), ("M0 500L2 500L3 0M7 250L8 125", "M5 375h0M8 125h0"));
}

#[test]
fn steady_traffic_is_a_level_line_up_to_the_current_interval() {
    let mut statistics = empty(6, 5);
    statistics.accepted.fill(900);
    statistics.accepted[72] = 45;
    let [emails, ..] = render_all(&statistics);
    assert_has(&emails, r#"d="M0 50L72 50""#);
    assert_has(&emails, "<title>09:55–10:00\nAccepted: 180/min</title>");
    assert_has(&emails, "<title>10:00–now\nAccepted: 45 so far</title>");
    assert_has(&emails, "Accepted: highest 180/min at 04:00, latest 180/min at 10:00. Sent: none.");
    assert_has(&emails, "64,845 in total");
}

#[test]
fn the_first_email_is_visible_in_the_color_of_its_provider() {
    let mut statistics = empty(1, 1);
    statistics.providers.get_mut("<b>").unwrap()[60].count_sent(Duration::from_millis(80));
    let [_, _, sent, failures, median, _] = render_all(&statistics);
    assert_has(&sent, r#"<g class="color-1 dash-1"><path d="M0 500L59 500L60 0">"#);
    assert_has(&median, r#"<g class="color-1 dash-1"><path d=""></path><path class="dots" d="M60 51h0">"#);
    assert_has(&median, r#"&lt;b&gt;: <span class="muted">79 ms overall"#);
    assert_has(&failures, "No attempt failed");
    assert!(!sent.contains("&lt;a") && !sent.contains("<b>") && !sent.contains("style"));
}

#[test]
fn a_chart_without_data_has_a_sentence_and_no_axes() {
    let markup = render_all(&empty(1, 1)).concat();
    assert_eq!((markup.matches("no-data").count(), markup.matches("<svg").count()), (6, 0));
}

#[test]
fn providers_have_different_styles_that_the_stylesheet_defines() {
    let classes: std::collections::BTreeSet<String> = (0..42).map(line_class).collect();
    assert_eq!(classes.len(), 42);
    for class in classes.iter().flat_map(|both| both.split(' ')).filter(|class| *class != "dash-0") {
        assert_has(include_str!("../assets/charts.css"), &format!(".{class} {{"));
    }
}
