//! Draws a chart of stacked bars with its legend. Each bar is the count of its interval: nothing is averaged, and the
//! current interval is not extrapolated.
//!
//! The outer SVG has no `viewBox` and places labels by percentages, so text has the same size at any width. Only the
//! inner one, with the bars, is stretched. Its units are intervals and emails.

use maud::{Html, html};

use super::axis::{TimeAxis, ValueAxis};
use crate::format::number;

pub(super) struct Chart<'a> {
    pub(super) title: &'static str,
    /// What one bar stands for.
    pub(super) caption: String,
    /// Shown in place of the chart if nothing was counted.
    pub(super) empty_text: &'static str,
    pub(super) time: TimeAxis,
    /// The name of the zone that the labels of `time` are in.
    pub(super) zone: &'a str,
    /// Where the bar of each interval leads; empty if the bars are no links.
    pub(super) links: Vec<String>,
    /// Figures for the legend that have no bars of their own.
    pub(super) totals: Vec<(&'static str, u64)>,
    pub(super) above: Vec<Series<'a>>,
    /// Stacked downward from the zero line. An email can be both sent and bounced, so a single stack would count it
    /// twice.
    pub(super) below: Vec<Series<'a>>,
}

pub(super) struct Series<'a> {
    pub(super) name: &'a str,
    /// The CSS class of its color.
    pub(super) class: &'static str,
    /// One value for each interval.
    pub(super) values: Vec<u64>,
    /// The number beside its name in the legend.
    pub(super) figure: u64,
}

impl<'a> Series<'a> {
    /// A series whose figure is the sum of its values.
    pub(super) fn new(name: &'a str, class: &'static str, values: impl IntoIterator<Item = u64>) -> Self {
        let values = Vec::from_iter(values);
        Self { name, class, figure: values.iter().sum(), values }
    }
}

impl Chart<'_> {
    pub(super) fn render(&self) -> Html {
        html! {
            figure.card.chart {
                figcaption { (self.title) " " span.muted { (self.caption) } }
                @if self.has_bars() || self.totals.iter().any(|(_, total)| *total > 0) {
                    (self.legend())
                    (self.plot())
                } @else {
                    p.no-data.muted { (self.empty_text) }
                }
            }
        }
    }

    pub(super) fn has_bars(&self) -> bool {
        self.series().flat_map(|series| &series.values).any(|value| *value > 0)
    }

    fn series(&self) -> impl Iterator<Item = &Series<'_>> {
        self.above.iter().chain(&self.below)
    }

    fn legend(&self) -> Html {
        html! {
            ul.legend {
                @for (name, total) in &self.totals { li { (name) " " strong { (number(*total)) } } }
                @for series in self.series() {
                    li class=(series.class) { (series.name) " " strong { (number(series.figure)) } }
                }
            }
        }
    }

    fn plot(&self) -> Html {
        let intervals = self.time.last + 1;
        let (above, highest) = stack(&self.above, intervals);
        let (below, deepest) = stack(&self.below, intervals);
        let axis = ValueAxis::new(highest, deepest);
        let height = axis.top - axis.bottom;
        html! {
            svg.plot role="img" aria-label=(self.description())
                data-start=(self.time.start.unix_timestamp() * 1000) data-step=(self.time.step.as_millis())
                data-last=(self.time.last) data-tick=(self.time.tick_minutes()) data-days[self.time.spans_days()]
                data-dates[self.time.has_dates()] {
                (grid(self.time, axis))
                svg viewBox={ "0 " (-axis.top) " " (intervals) " " (height) } preserveAspectRatio="none" {
                    g transform="scale(1 -1)" { (above) }
                    (below)
                    @for index in 0..intervals {
                        @if let Some(text) = self.tooltip(index) {
                            (self.linked(index, html! {
                                rect x=(index) y=(-axis.top) width="1" height=(height) { title { (text) } }
                            }))
                        }
                    }
                }
            }
        }
    }

    /// Makes the area of an interval a link, if it has one. The keyboard skips it, since a chart has so many.
    fn linked(&self, index: usize, area: Html) -> Html {
        let Some(link) = self.links.get(index) else { return area };
        html! { a href=(link) tabindex="-1" aria-label="Show this time" { (area) } }
    }

    /// The tooltip of an interval, which lists its values above zero; `None` if there are none.
    fn tooltip(&self, index: usize) -> Option<String> {
        let line = |series: &Series<'_>| {
            let value = series.values.get(index).filter(|value| **value > 0)?;
            Some(format!("\n{}: {}", series.name, number(*value)))
        };
        let lines: String = self.series().filter_map(line).collect();
        let end = if index == self.time.last { "now".to_owned() } else { self.time.label(index + 1) };
        let start = self.time.label(index);
        let interval = if self.time.has_dates() { start } else { format!("{start}–{end}") };
        (!lines.is_empty()).then(|| interval + &lines)
    }

    /// The text alternative: the highest value of each series.
    fn description(&self) -> String {
        let sentence = |series: &Series<'_>| {
            let (index, highest) = series.values.iter().enumerate().max_by_key(|(_, value)| **value)?;
            (*highest > 0)
                .then(|| format!(" {}: highest {} at {}.", series.name, number(*highest), self.time.label(index)))
        };
        format!("Bar chart, times in {}.{}", self.zone, self.series().filter_map(sentence).collect::<String>())
    }
}

/// Returns a path for each series, with its bars on those of the earlier series, and the height of the highest stack.
fn stack(all_series: &[Series<'_>], intervals: usize) -> (Html, u64) {
    let mut heights = vec![0; intervals];
    let mut paths = Vec::new();
    for series in all_series {
        let mut path = String::new();
        for (index, (height, value)) in heights.iter_mut().zip(&series.values).enumerate() {
            if *value > 0 {
                path += &format!("M{index}.1 {height}h.8v{value}h-.8z");
                *height += value;
            }
        }
        paths.push(html! { path class=(series.class) d=(path) {} });
    }
    (html! { @for path in paths { (path) } }, heights.into_iter().max().unwrap_or(0))
}

fn percent(fraction: f64) -> String {
    format!("{:.1}%", fraction * 100.0)
}

fn grid(time: TimeAxis, axis: ValueAxis) -> Html {
    html! {
        g text-anchor="end" {
            @for (depth, label) in axis.ticks() {
                @let y = percent(depth);
                line x2="100%" y1=(y) y2=(y) {}
                text x="-.5em" y=(y) dy=".35em" { (label) }
            }
        }
        g.time-axis text-anchor="middle" {
            @if !time.has_dates() { text text-anchor="end" x="-1.9em" y="100%" dy="1.6em" { "UTC" } }
            @for (index, label) in time.ticks() {
                // A date stands below its bar, and a time at the start of its bar.
                @let offset = if time.has_dates() { 0.5 } else { 0.0 };
                text x=(percent((index as f64 + offset) / (time.last + 1) as f64)) y="100%" dy="1.6em" { (label) }
            }
        }
    }
}
