//! The report of a benchmark run, as a table or as JSON.
//!
//! A *figure* is a measured value with its name and unit. A *goal* is a limit that a figure or a ratio should meet.

use std::fmt::{self, Write as _};

use serde_json::{Map, Value, json};

pub(crate) use super::figures::{Figure, Unit};

/// The result of one case of a scenario.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ReportRow {
    /// The name of the scenario that produced this row.
    pub(crate) name: &'static str,
    /// The variant that was measured, such as "64 callers" or "smtp".
    pub(crate) case: String,
    /// The measured figures. The first is the main one, from which the ratio is calculated.
    pub(crate) measured: Vec<Figure>,
    /// The figure that the main one is compared with (the baseline), followed by its components or related figures.
    pub(crate) against: Vec<Figure>,
    /// The measured figure as a multiple of the one it is compared with.
    pub(crate) ratio: Option<f64>,
    /// The lowest ratio that meets the goal.
    pub(crate) min_ratio: Option<f64>,
    /// The highest ratio that meets the goal.
    pub(crate) max_ratio: Option<f64>,
    /// The error, if the scenario failed and has no figures.
    pub failure: Option<String>,
}

impl ReportRow {
    /// A row without a comparison.
    pub(crate) fn new(case: impl Into<String>, measured: impl Into<Vec<Figure>>) -> Self {
        Self { case: case.into(), measured: measured.into(), ..Self::default() }
    }

    /// A row whose ratio is the first figure of `measured` divided by the first figure of `against`.
    pub(crate) fn compare(
        case: impl Into<String>,
        measured: impl Into<Vec<Figure>>,
        against: impl Into<Vec<Figure>>,
    ) -> Self {
        let row = Self { against: against.into(), ..Self::new(case, measured) };
        let pair = row.measured.first().zip(row.against.first());
        Self { ratio: pair.map(|(measured, against)| measured.value / against.value), ..row }
    }

    /// Sets the lowest ratio that meets the goal.
    pub(crate) fn at_least(self, ratio: f64) -> Self {
        Self { min_ratio: Some(ratio), ..self }
    }

    /// Sets the highest ratio that meets the goal.
    pub(crate) fn at_most(self, ratio: f64) -> Self {
        Self { max_ratio: Some(ratio), ..self }
    }

    /// Whether every goal is met. It is false if the scenario failed.
    pub fn is_met(&self) -> bool {
        let meets_min = self.min_ratio.is_none_or(|min| self.ratio.is_some_and(|ratio| ratio >= min));
        let meets_max = self.max_ratio.is_none_or(|max| self.ratio.is_some_and(|ratio| ratio <= max));
        self.failure.is_none() && meets_min && meets_max && self.measured.iter().all(Figure::is_met)
    }

    /// Whether the report shows "met" or "missed" for this row. It does if the row has a goal or the scenario failed.
    fn shows_met_or_missed(&self) -> bool {
        self.failure.is_some() || !self.goal().is_empty()
    }

    /// The goal as text; empty without one.
    fn goal(&self) -> String {
        let min = self.min_ratio.map(|min| format!("ratio ≥ {min}"));
        let max = self.max_ratio.map(|max| format!("ratio ≤ {max}"));
        let figures = self.measured.iter().filter_map(Figure::goal);
        min.into_iter().chain(max).chain(figures).collect::<Vec<_>>().join(", ")
    }

    fn to_json(&self) -> Value {
        let figures: Map<String, Value> =
            self.measured.iter().chain(&self.against).map(|figure| (figure.key(), json!(figure.value))).collect();
        json!({
            "name": self.name,
            "case": self.case,
            "figures": figures,
            "ratio": self.ratio,
            "goal": self.goal(),
            "met": self.shows_met_or_missed().then(|| self.is_met()),
            "failure": self.failure,
        })
    }
}

/// The results of a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct BenchReport {
    /// The conditions of the run, such as the number of cores and the Postgres version.
    pub(crate) conditions: Vec<String>,
    /// A row for each case of each scenario.
    pub rows: Vec<ReportRow>,
}

impl BenchReport {
    /// Removes the goals, for measurements that are too short to decide them.
    pub fn remove_goals(&mut self) {
        for row in &mut self.rows {
            (row.min_ratio, row.max_ratio) = (None, None);
            row.measured.iter_mut().for_each(|figure| figure.max = None);
        }
    }

    /// As JSON, with one object per row.
    pub fn to_json(&self) -> Value {
        let rows: Vec<Value> = self.rows.iter().map(ReportRow::to_json).collect();
        json!({ "conditions": self.conditions, "scenarios": rows })
    }
}

/// Prints a table. Below each row, an indented line lists the figures that the row is compared with.
impl fmt::Display for BenchReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut table = vec![["scenario", "case", "measured", "ratio", "goal", ""].map(str::to_owned)];
        table.extend(self.rows.iter().map(table_cells));
        let widths: [usize; 6] =
            std::array::from_fn(|column| table.iter().map(|cells| cells[column].chars().count()).max().unwrap_or(0));
        writeln!(f, "{}", self.conditions.join(", "))?;
        // The first row is the header, which has no `ReportRow`.
        for (cells, row) in table.iter().zip(std::iter::once(None).chain(self.rows.iter().map(Some))) {
            let mut text = String::new();
            for (cell, width) in cells.iter().zip(widths) {
                write!(text, "{cell:width$}  ")?;
            }
            writeln!(f, "{}", text.trim_end())?;
            if let Some(row) = row.filter(|row| !row.against.is_empty()) {
                writeln!(f, "    against {}", join(&row.against))?;
            }
        }
        Ok(())
    }
}

fn table_cells(row: &ReportRow) -> [String; 6] {
    let measured = row.failure.as_ref().map_or_else(|| join(&row.measured), |failure| format!("failed: {failure}"));
    let ratio = row.ratio.map_or_else(String::new, |ratio| format!("{ratio:.2}"));
    let met = if !row.shows_met_or_missed() {
        ""
    } else if row.is_met() {
        "met"
    } else {
        "missed"
    };
    [row.name.to_owned(), row.case.clone(), measured, ratio, row.goal(), met.to_owned()]
}

fn join(figures: &[Figure]) -> String {
    figures.iter().map(Figure::to_string).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn latency(median: f64) -> ReportRow {
        let median = Figure::milliseconds("median", median).at_most(3.0);
        ReportRow { name: "latency", ..ReportRow::new("smtp", [median, Figure::per_second("rate", 1234.0)]) }
    }

    fn accept(rate: f64, floor: f64) -> ReportRow {
        let (rate, floor) = (Figure::per_second("rate", rate), Figure::per_second("floor", floor));
        ReportRow { name: "accept", ..ReportRow::compare("64 callers", [rate], [floor]).at_least(3.0) }
    }

    fn slower(times: f64) -> ReportRow {
        let (among, alone) = (Figure::milliseconds("p99", times), Figure::milliseconds("alone", 1.0));
        ReportRow::compare("", [among], [alone]).at_most(2.0)
    }

    #[test]
    fn rows_without_a_goal_are_neither_met_nor_missed() {
        let row = ReportRow::new("", [Figure::new("left", 7.0, Unit::Count)]);
        let report = BenchReport { rows: vec![row], ..BenchReport::default() };
        let json = &report.to_json()["scenarios"][0];
        assert_eq!((&json["met"], &json["figures"]["left"]), (&Value::Null, &7.0.into()));
        assert!(report.to_string().trim_end().ends_with("left 7"), "{report}");
    }

    #[test]
    fn a_report_without_its_goals_misses_none() {
        let mut report =
            BenchReport { conditions: Vec::new(), rows: vec![latency(9.0), accept(1.0, 1.0), slower(9.0)] };
        report.remove_goals();
        assert!(report.rows.iter().all(|row| row.is_met() && !row.shows_met_or_missed()));
    }

    #[test]
    fn a_goal_includes_its_limit() {
        for (line, met) in [
            (accept(300.0, 100.0), true),
            (accept(299.0, 100.0), false),
            (latency(3.0), true),
            (latency(3.1), false),
            (ReportRow { failure: Some("gone".to_owned()), ..latency(1.0) }, false),
            (slower(2.0), true),
            (slower(2.1), false),
        ] {
            assert_eq!(line.is_met(), met, "{line:?}");
        }
    }

    #[test]
    fn json_has_an_object_for_each_row() {
        let report = BenchReport { conditions: vec!["2 cores".to_owned()], rows: vec![latency(2.5)] };
        let expected = json!({
            "conditions": ["2 cores"],
            "scenarios": [{
                "name": "latency",
                "case": "smtp",
                "figures": { "median_ms": 2.5, "rate_per_second": 1234.0 },
                "ratio": null,
                "goal": "median ≤ 3 ms",
                "met": true,
                "failure": null,
            }],
        });
        assert_eq!(report.to_json(), expected);
    }

    #[test]
    fn the_table_is_aligned_and_shows_the_baseline() {
        let rows = vec![accept(12_345.6, 4_115.2), latency(2.5)];
        let report = BenchReport { conditions: vec!["2 cores".to_owned(), "release build".to_owned()], rows };
        let expected = "\
2 cores, release build
scenario  case        measured                     ratio  goal
accept    64 callers  rate 12,346/s                3.00   ratio ≥ 3      met
    against floor 4,115/s
latency   smtp        median 2.5 ms, rate 1,234/s         median ≤ 3 ms  met
";
        assert_eq!(report.to_string(), expected);
    }
}
