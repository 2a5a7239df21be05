//! Draws a line chart with its legend.
//!
//! The outer SVG has no `viewBox` and places labels by percentages, so text has the same size at any width. Only the
//! inner one, with the lines, is stretched.

use maud::{Markup, html};

use super::axis::{TimeAxis, ValueAxis};
use crate::server::console::format::{decimal, milliseconds};

/// The height of the inner SVG in its own units. An interval is one unit wide.
const HEIGHT: f64 = 500.0;

/// How many color and dash classes `charts.css` defines. The two numbers are coprime, so cycling through both gives 42
/// different line styles.
const COLOR_COUNT: usize = 7;
const DASH_PATTERN_COUNT: usize = 6;

pub(super) struct Chart<'a> {
    pub(super) title: &'static str,
    pub(super) quantity: Quantity,
    /// Shown in place of the chart if no value is above zero.
    pub(super) empty_text: &'static str,
    pub(super) time: TimeAxis,
    pub(super) series: Vec<Series<'a>>,
}

/// The kind of value that a chart shows.
#[derive(Clone, Copy)]
pub(super) enum Quantity {
    /// How often something happened in an interval. Drawn per minute or per hour.
    Rate,
    /// A gauge: the count at the end of an interval.
    Level,
    /// A duration in milliseconds.
    Latency,
}

pub(super) struct Series<'a> {
    pub(super) name: &'a str,
    /// The CSS classes of its color and dashes.
    pub(super) class: String,
    /// One value for each interval; `None` leaves a gap in the line.
    pub(super) values: Vec<Option<f64>>,
    /// The number shown beside its name in the legend.
    pub(super) summary: String,
}

/// The CSS classes for the line of the provider or client with this index.
pub(super) fn line_class(index: usize) -> String {
    format!("color-{} dash-{}", index % COLOR_COUNT, index % DASH_PATTERN_COUNT)
}

impl Chart<'_> {
    pub(super) fn render(&self) -> Markup {
        let has_data = self.series.iter().flat_map(|series| &series.values).flatten().any(|value| *value > 0.0);
        let unit = match self.quantity {
            Quantity::Rate => self.time.rate_unit().caption,
            Quantity::Level => "unfinished",
            Quantity::Latency => "log scale",
        };
        html! {
            figure.card {
                figcaption { (self.title) " " span.muted { (unit) } }
                @if has_data {
                    (self.plot())
                    (self.legend())
                } @else {
                    p.no-data.muted { (self.empty_text) }
                }
            }
        }
    }

    fn plot(&self) -> Markup {
        let lines: Vec<_> = self.series.iter().map(|series| self.points(series)).collect();
        let values = lines.iter().flatten().flatten().copied();
        let axis = match self.quantity {
            Quantity::Rate | Quantity::Level => ValueAxis::linear(values),
            Quantity::Latency => ValueAxis::logarithmic(values),
        };
        html! {
            svg.plot role="img" aria-label=(self.description())
                data-start=(self.time.start.unix_timestamp() * 1000) data-step=(self.time.step.as_millis())
                data-last=(self.time.last) data-tick=(self.time.tick_minutes()) data-days[self.time.spans_days()] {
                (grid(self.time, axis))
                svg viewBox={ "0 0 " (self.time.last) " " (HEIGHT) } preserveAspectRatio="none" {
                    @for (series, points) in self.series.iter().zip(&lines) {
                        @let (line, dots) = paths(points, axis);
                        g class=(series.class) { path d=(line) {} path.dots d=(dots) {} }
                    }
                    g transform="translate(-.5)" {
                        @for index in 0..=self.time.last {
                            @if let Some(text) = self.tooltip(index) {
                                rect x=(index) width="1" height=(HEIGHT) { title { (text) } }
                            }
                        }
                    }
                }
            }
        }
    }

    fn legend(&self) -> Markup {
        html! {
            ul.legend {
                @for series in &self.series {
                    li {
                        svg class=(series.class) aria-hidden="true" { path d="M0 5h30" {} path.dots d="M30 5h0" {} }
                        (series.name) ": " span.muted { (series.summary) }
                    }
                }
            }
        }
    }

    /// The values as they are drawn.
    ///
    /// The current interval is incomplete. Its plain count would look like a drop, and extrapolating the count would
    /// turn one email into many. So the rest of the interval is filled in at the previous interval's rate.
    fn points(&self, series: &Series<'_>) -> Vec<Option<f64>> {
        let mut points = series.values.clone();
        if let Quantity::Rate = self.quantity {
            if let [.., Some(previous), Some(current)] = points.as_mut_slice() {
                *current += *previous * (1.0 - self.time.elapsed);
            }
            for count in points.iter_mut().flatten() {
                *count /= self.time.rate_unit().per_interval;
            }
        }
        points
    }

    /// The tooltip of an interval, which lists its values above zero; `None` if there are none.
    fn tooltip(&self, index: usize) -> Option<String> {
        let lines: String = self.series.iter().filter_map(|series| self.tooltip_line(series, index)).collect();
        if lines.is_empty() {
            return None;
        }
        let end = if index == self.time.last { "now".to_owned() } else { self.time.label(index + 1) };
        Some(format!("{}–{end}{lines}", self.time.label(index)))
    }

    fn tooltip_line(&self, series: &Series<'_>, index: usize) -> Option<String> {
        let value = series.values.get(index)?.filter(|value| *value > 0.0)?;
        let text = match self.quantity {
            Quantity::Rate if index == self.time.last => format!("{} so far", decimal(value)),
            Quantity::Rate => self.with_unit(value / self.time.rate_unit().per_interval),
            Quantity::Level | Quantity::Latency => self.with_unit(value),
        };
        Some(format!("\n{}: {text}", series.name))
    }

    /// The text alternative: the highest and the latest value of each line.
    fn description(&self) -> String {
        let sentences: String = self.series.iter().filter_map(|series| self.describe_series(series)).collect();
        format!("Line chart, times in UTC.{sentences}")
    }

    fn describe_series(&self, series: &Series<'_>) -> Option<String> {
        let points = self.points(series).into_iter().enumerate();
        let mut points = points.filter_map(|(index, value)| Some((index, value?)));
        let highest = points.clone().reduce(|best, point| if point.1 > best.1 { point } else { best })?;
        if highest.1 == 0.0 {
            return Some(format!(" {}: none.", series.name));
        }
        let highest = self.describe_point(highest);
        let latest = self.describe_point(points.next_back()?);
        Some(format!(" {}: highest {highest}, latest {latest}.", series.name))
    }

    fn describe_point(&self, (index, value): (usize, f64)) -> String {
        format!("{} at {}", self.with_unit(value), self.time.label(index))
    }

    fn with_unit(&self, value: f64) -> String {
        match self.quantity {
            Quantity::Rate => format!("{}/{}", decimal(value), self.time.rate_unit().symbol),
            Quantity::Level => decimal(value),
            Quantity::Latency => milliseconds(value),
        }
    }
}

fn percent(fraction: f64) -> String {
    format!("{:.1}%", fraction * 100.0)
}

fn grid(time: TimeAxis, axis: ValueAxis) -> Markup {
    html! {
        g text-anchor="end" {
            @for (height, label) in axis.ticks() {
                @let y = percent(1.0 - height);
                line x2="100%" y1=(y) y2=(y) {}
                text x="-.5em" y=(y) dy=".35em" { (label) }
            }
        }
        g.time-axis text-anchor="middle" {
            text text-anchor="end" x="-1.9em" y="100%" dy="1.6em" { "UTC" }
            @for (index, label) in time.ticks() {
                @let x = percent(index as f64 / time.last as f64);
                line x1=(x) x2=(x) y2="100%" {}
                text x=(x) y="100%" dy="1.6em" { (label) }
            }
        }
    }
}

/// Returns the SVG path data of a line and of its dots. A point without neighbors gets a dot, and so does the last
/// point.
pub(super) fn paths(points: &[Option<f64>], axis: ValueAxis) -> (String, String) {
    let y_of = |index: usize| points.get(index)?.map(|value| ((1.0 - axis.height(value)) * HEIGHT).round() as i32);
    let mut line = String::new();
    let mut dots = String::new();
    for x in 0..points.len() {
        let Some(y) = y_of(x) else { continue };
        let neighbors = (x.checked_sub(1).and_then(y_of), y_of(x + 1));
        match neighbors {
            (None, None) => {}
            (None, Some(_)) => line += &format!("M{x} {y}"),
            // A point in the middle of a horizontal stretch is left out, to keep the path short.
            (Some(before), Some(after)) if before == y && after == y => {}
            (Some(_), _) => line += &format!("L{x} {y}"),
        }
        if neighbors == (None, None) || x + 1 == points.len() {
            dots += &format!("M{x} {y}h0");
        }
    }
    (line, dots)
}
