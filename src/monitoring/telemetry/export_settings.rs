//! Reads OpenTelemetry's environment variables: which signals (traces, metrics) are exported, and by which protocol.

use postrider_config as config;
use url::Url;

/// What to do if a collector does not speak gRPC.
pub(super) const PROTOCOL_HINT: &str = "gRPC is spoken unless OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf is set";

/// How a signal is sent to the collector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OtlpProtocol {
    Grpc,
    HttpProtobuf,
}

/// A signal in OpenTelemetry's sense: traces or metrics.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Signal {
    /// Its name in the `OTEL_` environment variables.
    pub(super) name: &'static str,
    /// What warnings call its data: "spans" or "metrics".
    pub(super) items: &'static str,
}

impl Signal {
    pub(super) const TRACES: Self = Self { name: "TRACES", items: "spans" };
    pub(super) const METRICS: Self = Self { name: "METRICS", items: "metrics" };

    /// Returns the name and value of the variable that sets an exporter option. The signal's own variable takes
    /// precedence over the general one.
    pub(super) fn option<T>(self, option: &str, variable: impl Fn(&str) -> Option<T>) -> Option<(String, T)> {
        let names = [format!("OTEL_EXPORTER_OTLP_{}_{option}", self.name), format!("OTEL_EXPORTER_OTLP_{option}")];
        names.into_iter().find_map(|name| variable(&name).map(|value| (name, value)))
    }
}

/// The export settings from OpenTelemetry's environment variables.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ExportSettings {
    /// How spans are exported, if at all.
    pub(super) spans: Option<OtlpProtocol>,
    pub(super) metrics: Option<OtlpProtocol>,
    /// Whether metrics are collected for Prometheus to scrape at `/metrics`.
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
        let log_exporters = split_list(variable("OTEL_LOGS_EXPORTER"), "none");
        warn_unsupported("OTEL_LOGS_EXPORTER", &log_exporters, &["none"], &mut warnings);
        let propagators = split_list(variable("OTEL_PROPAGATORS"), "tracecontext");
        warn_unsupported("OTEL_PROPAGATORS", &propagators, &["tracecontext", "baggage", "none"], &mut warnings);
        let propagate = propagators.iter().any(|value| value == "tracecontext");
        let scraped = web.serves_metrics() && !is_disabled(&variable);
        let wants_prometheus =
            split_list(variable("OTEL_METRICS_EXPORTER"), "").iter().any(|value| value == "prometheus");
        if wants_prometheus && !web.serves_metrics() {
            warnings.push("OTEL_METRICS_EXPORTER: prometheus needs web.listen, which is not set".to_owned());
        }
        Self { spans, metrics, scraped, propagate, warnings }
    }

    /// Whether spans or metrics are needed at all.
    pub(super) fn is_enabled(&self) -> bool {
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
    let exporters = split_list(variable(&exporter), if has_endpoint { "otlp" } else { "none" });
    let known: &[&str] = if signal == Signal::METRICS { &["otlp", "prometheus", "none"] } else { &["otlp", "none"] };
    warn_unsupported(&exporter, &exporters, known, warnings);
    if !exporters.iter().any(|value| value == "otlp") {
        return None;
    }
    // The default is gRPC. OpenTelemetry's specification recommends HTTP as the default, but allows gRPC where a change
    // would break existing setups.
    let Some((name, value)) = signal.option("PROTOCOL", variable) else {
        if let Some((name, _)) = signal.option("ENDPOINT", variable).filter(|(_, url)| looks_like_http(url)) {
            let warning = format!("{name}: seems to be an endpoint for HTTP; {PROTOCOL_HINT}");
            warnings.extend(Some(warning).filter(|warning| !warnings.contains(warning)));
        }
        return Some(OtlpProtocol::Grpc);
    };
    match value.as_str() {
        "grpc" => Some(OtlpProtocol::Grpc),
        "http/protobuf" => Some(OtlpProtocol::HttpProtobuf),
        _ => {
            let items = signal.items;
            warnings.push(format!("{name}={value}: expected grpc or http/protobuf, so no {items} are exported"));
            None
        }
    }
}

/// OTLP over HTTP has port 4318, and only its URLs have a path.
fn looks_like_http(endpoint: &str) -> bool {
    Url::parse(endpoint).is_ok_and(|url| url.has_host() && (url.port() == Some(4318) || url.path().len() > 1))
}

fn split_list(list: Option<String>, default: &str) -> Vec<String> {
    list.as_deref().unwrap_or(default).split(',').map(|value| value.trim().to_owned()).collect()
}

fn warn_unsupported(name: &str, values: &[String], known: &[&str], warnings: &mut Vec<String>) {
    for value in values.iter().filter(|value| !known.contains(&value.as_str())) {
        warnings.push(format!("{name}: {value} is not supported and is ignored"));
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
            let settings = read(variables);
            assert_eq!(
                (settings.spans.is_some(), settings.propagate, settings.warnings),
                (export, true, vec![]),
                "{variables:?}"
            );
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
        let web = config::Web { listen: Some(([127, 0, 0, 1], 9464).into()), ..config::Web::default() };
        for (variables, exported, scraped) in [
            (&[][..], false, true),
            (&[ENDPOINT], true, true),
            (&[ENDPOINT, ("OTEL_METRICS_EXPORTER", "none")], false, true),
            (&[ENDPOINT, ("OTEL_METRICS_EXPORTER", "prometheus")], false, true),
            (&[ENDPOINT, ("OTEL_METRICS_EXPORTER", "otlp,prometheus")], true, true),
            (&[ENDPOINT, ("OTEL_SDK_DISABLED", "true")], false, false),
        ] {
            let settings = read_with(&web, variables);
            assert_eq!(
                (settings.metrics.is_some(), settings.scraped, settings.warnings),
                (exported, scraped, vec![]),
                "{variables:?}"
            );
        }
        let without = read(&[("OTEL_METRICS_EXPORTER", "prometheus")]);
        assert!(!without.is_enabled() && without.warnings[0].contains("web.listen"), "{without:?}");
    }

    #[test]
    fn the_protocol_is_grpc_unless_a_variable_of_the_signal_or_of_all_names_another() {
        let (grpc, http) = (Some(OtlpProtocol::Grpc), Some(OtlpProtocol::HttpProtobuf));
        let general = ("OTEL_EXPORTER_OTLP_PROTOCOL", "HTTP/protobuf");
        for (variables, expected) in [
            (&[ENDPOINT][..], (grpc, grpc)),
            (&[ENDPOINT, general], (http, http)),
            (&[ENDPOINT, general, ("OTEL_EXPORTER_OTLP_METRICS_PROTOCOL", "grpc")], (http, grpc)),
            (&[general], (None, None)),
        ] {
            let settings = read(variables);
            assert_eq!((settings.spans, settings.metrics), expected, "{variables:?}");
        }
    }

    #[test]
    fn unsupported_settings_cause_warnings() {
        let settings = read(&[
            ENDPOINT,
            ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json"),
            ("OTEL_LOGS_EXPORTER", "otlp"),
            ("OTEL_PROPAGATORS", "b3"),
        ]);
        assert_eq!((settings.is_enabled(), settings.propagate), (false, false));
        assert_eq!(
            settings.warnings,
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
