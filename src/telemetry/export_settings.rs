//! Reads what OpenTelemetry's variables ask for: which signals are exported, and by which protocol.

use super::collector::{OtlpProtocol, Signal};
use crate::config;

/// What OpenTelemetry's variables ask for.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ExportSettings {
    /// How spans are exported, if at all.
    pub(super) spans: Option<OtlpProtocol>,
    pub(super) metrics: Option<OtlpProtocol>,
    /// Whether metrics are kept for scraping.
    pub(super) scraped: bool,
    /// Whether trace headers are read and written.
    pub(super) propagate: bool,
    /// A warning for each value that is not supported.
    pub(super) warnings: Vec<String>,
}

impl ExportSettings {
    /// Reads the variables that the OpenTelemetry crates do not handle themselves. `web` says whether there is a port
    /// at which metrics can be scraped.
    pub(super) fn read(web: &config::Web, variable: impl Fn(&str) -> Option<String>) -> Self {
        let variable = |name: &str| variable(name).map(|value| value.trim().to_lowercase()).filter(|v| !v.is_empty());
        let mut warnings = Vec::new();
        let spans = protocol(Signal::TRACES, &variable, &mut warnings);
        let metrics = protocol(Signal::METRICS, &variable, &mut warnings);
        refuse("OTEL_LOGS_EXPORTER", &words(variable("OTEL_LOGS_EXPORTER"), "none"), &["none"], &mut warnings);
        let propagators = words(variable("OTEL_PROPAGATORS"), "tracecontext");
        refuse("OTEL_PROPAGATORS", &propagators, &["tracecontext", "baggage", "none"], &mut warnings);
        let propagate = propagators.iter().any(|word| word == "tracecontext");
        let scraped = web.listen.is_some() && !is_disabled(&variable);
        if web.listen.is_none() && words(variable("OTEL_METRICS_EXPORTER"), "").iter().any(|word| word == "prometheus")
        {
            warnings.push("OTEL_METRICS_EXPORTER: prometheus needs web.listen, which is not set".to_owned());
        }
        Self { spans, metrics, scraped, propagate, warnings }
    }

    /// Whether spans or metrics are needed at all.
    pub(super) fn anything(&self) -> bool {
        self.spans.is_some() || self.metrics.is_some() || self.scraped
    }
}

fn is_disabled(variable: &impl Fn(&str) -> Option<String>) -> bool {
    variable("OTEL_SDK_DISABLED").as_deref() == Some("true")
}

/// The protocol of a signal; `None` if it is not wanted or cannot be exported.
fn protocol(
    signal: Signal,
    variable: &impl Fn(&str) -> Option<String>,
    warnings: &mut Vec<String>,
) -> Option<OtlpProtocol> {
    if is_disabled(variable) {
        return None;
    }
    let exporter = format!("OTEL_{}_EXPORTER", signal.name);
    let has_endpoint = signal.option("ENDPOINT", variable).is_some();
    // Export is off unless an endpoint or the exporter is set. Otherwise a missing collector would be logged every
    // minute.
    let exporters = words(variable(&exporter), if has_endpoint { "otlp" } else { "none" });
    let known: &[&str] = if signal == Signal::METRICS { &["otlp", "prometheus", "none"] } else { &["otlp", "none"] };
    refuse(&exporter, &exporters, known, warnings);
    if !exporters.iter().any(|word| word == "otlp") {
        return None;
    }
    // The default is gRPC. The specification prefers HTTP, except where that would break existing setups.
    let Some((name, value)) = signal.option("PROTOCOL", variable) else { return Some(OtlpProtocol::Grpc) };
    match value.as_str() {
        "grpc" => Some(OtlpProtocol::Grpc),
        "http/protobuf" => Some(OtlpProtocol::HttpProtobuf),
        _ => {
            let what = signal.items;
            warnings.push(format!("{name}={value}: expected grpc or http/protobuf, so no {what} are exported"));
            None
        }
    }
}

fn words(value: Option<String>, default: &str) -> Vec<String> {
    value.as_deref().unwrap_or(default).split(',').map(|word| word.trim().to_owned()).collect()
}

fn refuse(name: &str, words: &[String], known: &[&str], warnings: &mut Vec<String>) {
    for word in words.iter().filter(|word| !known.contains(&word.as_str())) {
        warnings.push(format!("{name}: {word} is not supported and is ignored"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(variables: &[(&str, &str)]) -> ExportSettings {
        read_with(&config::Web::default(), variables)
    }

    fn read_with(web: &config::Web, variables: &[(&str, &str)]) -> ExportSettings {
        ExportSettings::read(web, |name| {
            variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
        })
    }

    const ENDPOINT: (&str, &str) = ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:4317");

    #[test]
    fn spans_are_exported_when_an_endpoint_is_set_unless_turned_off() {
        for (variables, export) in [
            (&[][..], false),
            (&[ENDPOINT], true),
            (&[("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://127.0.0.1:4317")], true),
            (&[("OTEL_EXPORTER_OTLP_ENDPOINT", " ")], false),
            (&[ENDPOINT, ("OTEL_SDK_DISABLED", "TRUE")], false),
            (&[ENDPOINT, ("OTEL_SDK_DISABLED", "false")], true),
            (&[ENDPOINT, ("OTEL_TRACES_EXPORTER", "none")], false),
            (&[ENDPOINT, ("OTEL_TRACES_EXPORTER", "otlp")], true),
            (&[("OTEL_TRACES_EXPORTER", "otlp")], true),
            (&[ENDPOINT, ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")], true),
        ] {
            let got = read(variables);
            assert_eq!((got.spans.is_some(), got.propagate, got.warnings), (export, true, vec![]), "{variables:?}");
        }
    }

    #[test]
    fn metrics_are_exported_by_variables_of_their_own() {
        for (variables, export) in [
            (&[ENDPOINT][..], true),
            (&[("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", "http://127.0.0.1:4317")], true),
            (&[("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://127.0.0.1:4317")], false),
            (&[ENDPOINT, ("OTEL_METRICS_EXPORTER", "none")], false),
            (&[("OTEL_METRICS_EXPORTER", "otlp")], true),
            (&[ENDPOINT, ("OTEL_TRACES_EXPORTER", "none")], true),
            (&[ENDPOINT, ("OTEL_SDK_DISABLED", "true")], false),
        ] {
            assert_eq!(read(variables).metrics.is_some(), export, "{variables:?}");
        }
    }

    #[test]
    fn metrics_are_kept_for_scraping_if_there_is_a_port() {
        let web = config::Web { listen: Some(([127, 0, 0, 1], 9464).into()) };
        for (variables, exported, scraped) in [
            (&[][..], false, true),
            (&[ENDPOINT], true, true),
            (&[ENDPOINT, ("OTEL_METRICS_EXPORTER", "none")], false, true),
            (&[ENDPOINT, ("OTEL_METRICS_EXPORTER", "prometheus")], false, true),
            (&[ENDPOINT, ("OTEL_METRICS_EXPORTER", "otlp,prometheus")], true, true),
            (&[ENDPOINT, ("OTEL_SDK_DISABLED", "true")], false, false),
        ] {
            let got = read_with(&web, variables);
            assert_eq!(
                (got.metrics.is_some(), got.scraped, got.warnings),
                (exported, scraped, vec![]),
                "{variables:?}"
            );
        }
        let without = read(&[("OTEL_METRICS_EXPORTER", "prometheus")]);
        assert!(!without.anything() && without.warnings[0].contains("web.listen"), "{without:?}");
    }

    #[test]
    fn the_protocol_is_grpc_unless_a_variable_of_the_signal_or_of_all_names_another() {
        let (grpc, http) = (Some(OtlpProtocol::Grpc), Some(OtlpProtocol::HttpProtobuf));
        let of_all = ("OTEL_EXPORTER_OTLP_PROTOCOL", "HTTP/protobuf");
        for (variables, expected) in [
            (&[ENDPOINT][..], (grpc, grpc)),
            (&[ENDPOINT, of_all], (http, http)),
            (&[ENDPOINT, of_all, ("OTEL_EXPORTER_OTLP_METRICS_PROTOCOL", "grpc")], (http, grpc)),
            (&[of_all], (None, None)),
        ] {
            let got = read(variables);
            assert_eq!((got.spans, got.metrics), expected, "{variables:?}");
        }
    }

    #[test]
    fn unsupported_settings_cause_warnings() {
        let got = read(&[
            ENDPOINT,
            ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json"),
            ("OTEL_LOGS_EXPORTER", "otlp"),
            ("OTEL_PROPAGATORS", "b3"),
        ]);
        assert_eq!((got.anything(), got.propagate), (false, false));
        assert_eq!(
            got.warnings,
            [
                "OTEL_EXPORTER_OTLP_PROTOCOL=http/json: expected grpc or http/protobuf, so no spans are exported",
                "OTEL_EXPORTER_OTLP_PROTOCOL=http/json: expected grpc or http/protobuf, so no metrics are exported",
                "OTEL_LOGS_EXPORTER: otlp is not supported and is ignored",
                "OTEL_PROPAGATORS: b3 is not supported and is ignored",
            ]
        );
    }

    #[test]
    fn trace_headers_can_be_turned_off() {
        for (value, propagate) in [("none", false), ("tracecontext,baggage", true), ("", true)] {
            assert_eq!(read(&[("OTEL_PROPAGATORS", value)]).propagate, propagate, "{value:?}");
        }
    }
}
