//! The parameters of a database URL, with the defaults that libpq takes from the environment (PostgreSQL documentation,
//! "Parameter Key Words" and "Environment Variables").

use std::net::IpAddr;

use percent_encoding::percent_decode_str;

use crate::reader::most_similar;

/// Gives the value of an environment variable.
pub(super) type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

pub(super) const TARGET_SESSION_ATTRS: &str = "target_session_attrs";

/// The parameters that are passed to sqlx unchanged, in addition to `options[…]`.
const DRIVER_PARAMETERS: [&str; 7] =
    ["application_name", "dbname", "options", "password", "port", "statement-cache-capacity", "user"];

/// The parameters that Postrider interprets itself, each with the variable that gives its default, if any. The order
/// matters: `PGREQUIRESSL` and `PGSSLMODE` both set `sslmode`, and the later one wins.
const OWN_PARAMETERS: [(&str, &str); 19] = [
    ("host", ""),
    ("hostaddr", "PGHOSTADDR"),
    (TARGET_SESSION_ATTRS, ""),
    ("service", "PGSERVICE"),
    ("ssl", ""),
    ("requiressl", "PGREQUIRESSL"),
    ("sslmode", "PGSSLMODE"),
    ("sslrootcert", "PGSSLROOTCERT"),
    ("sslcrl", "PGSSLCRL"),
    ("sslcrldir", "PGSSLCRLDIR"),
    ("sslcert", "PGSSLCERT"),
    ("sslkey", "PGSSLKEY"),
    ("sslcertmode", "PGSSLCERTMODE"),
    ("sslnegotiation", "PGSSLNEGOTIATION"),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION"),
    ("channel_binding", "PGCHANNELBINDING"),
    ("gssencmode", "PGGSSENCMODE"),
    ("require_auth", "PGREQUIREAUTH"),
    ("requirepeer", "PGREQUIREPEER"),
];

/// Alternative parameter names that sqlx accepts, each with the name in libpq.
const ALTERNATIVE_NAMES: [(&str, &str); 5] = [
    ("ssl-mode", "sslmode"),
    ("ssl-ca", "sslrootcert"),
    ("ssl-root-cert", "sslrootcert"),
    ("ssl-cert", "sslcert"),
    ("ssl-key", "sslkey"),
];

/// The parameters from the environment, followed by those of the URL. If a name occurs twice, the later one wins.
pub(super) struct Parameters(Vec<Parameter>);

pub(super) struct Parameter {
    /// Its name in libpq.
    pub name: String,
    /// The name that the user wrote, for error messages. It may be an alternative name or a variable.
    pub given_as: String,
    pub value: String,
}

impl Parameters {
    /// Reads the part of a URL after the `?`.
    pub(crate) fn parse(query: &str, variables: Variables<'_>) -> Result<Self, String> {
        let mut parameters = Self(Vec::new());
        for (name, variable) in OWN_PARAMETERS.into_iter().filter(|(_, variable)| !variable.is_empty()) {
            if let Some(value) = variables(variable).filter(|value| !value.is_empty()) {
                parameters.add(name, variable, value);
            }
        }
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            let (given_as, value) = pair.split_once('=').unwrap_or((pair, ""));
            let given_as = decode(given_as)?;
            let name =
                ALTERNATIVE_NAMES.iter().find(|(other, _)| *other == given_as).map_or(&*given_as, |(_, name)| name);
            // A `+` stays a plus sign, as in libpq. Only in `options` does it stand for a space, because URL libraries
            // encode `-c name=value` as `-c+name=value`.
            let value = if name.starts_with("options") { decode(&value.replace('+', " ")) } else { decode(value) };
            parameters.add(name, &given_as, value?);
        }
        // Only the last value of each parameter counts, so only that one is checked.
        for parameter in &parameters.0 {
            if let Some(effective) = parameters.last(&parameter.name) {
                effective.check()?;
            }
        }
        Ok(parameters)
    }

    /// Adds a parameter. `ssl=true` and `requiressl=1` become `sslmode=require`, unless `sslmode` already verifies.
    fn add(&mut self, name: &str, given_as: &str, value: String) {
        let asks_for_tls = matches!((name, value.as_str()), ("ssl", "true") | ("requiressl", "1"));
        let given_as = given_as.to_owned();
        if !asks_for_tls {
            self.0.push(Parameter { name: name.to_owned(), given_as, value });
        } else if !self.lowercase_value("sslmode").is_some_and(|mode| mode.starts_with("verify-")) {
            self.0.push(Parameter { name: "sslmode".to_owned(), given_as, value: "require".to_owned() });
        }
    }

    /// The parameter of that name, unless it is empty.
    pub(crate) fn get(&self, name: &str) -> Option<&Parameter> {
        self.last(name).filter(|parameter| !parameter.value.is_empty())
    }

    fn last(&self, name: &str) -> Option<&Parameter> {
        self.0.iter().rfind(|parameter| parameter.name == name)
    }

    /// The value of that parameter in lower case.
    pub(crate) fn lowercase_value(&self, name: &str) -> Option<String> {
        self.get(name).map(|parameter| parameter.value.to_ascii_lowercase())
    }

    /// The parameter of that name, if it has that value.
    pub(crate) fn with_value(&self, name: &str, value: &str) -> Option<&Parameter> {
        self.get(name).filter(|parameter| parameter.value.eq_ignore_ascii_case(value))
    }

    pub(crate) fn driver_parameters(&self) -> impl Iterator<Item = &Parameter> {
        self.0.iter().filter(|parameter| parameter.is_for_driver())
    }

    /// Returns a warning for each unknown parameter.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let known: Vec<&str> = DRIVER_PARAMETERS.into_iter().chain(OWN_PARAMETERS.map(|(name, _)| name)).collect();
        let mut warnings = Vec::new();
        for parameter in &self.0 {
            if parameter.is_for_driver() || known.contains(&parameter.name.as_str()) {
                continue;
            }
            // If the value contains an `@`, the name may really be a part of the password, so do not show it.
            let name = if parameter.value.contains('@') { "…" } else { parameter.name.as_str() };
            let suggestion = most_similar(name, known.iter().copied());
            let hint = suggestion.map(|suggestion| format!(", did you mean {suggestion}?")).unwrap_or_default();
            warnings.push(format!("the parameter \"{name}\" is unknown and has no effect{hint}"));
        }
        warnings
    }
}

impl Parameter {
    fn is_for_driver(&self) -> bool {
        DRIVER_PARAMETERS.contains(&self.name.as_str()) || self.name.starts_with("options[")
    }

    /// Checks a value that is a number or one of a few words.
    fn check(&self) -> Result<(), String> {
        let value = self.value.as_str();
        // The valid values are `others` and `last`. The error lists them as "a, b or c".
        let one_of = |others: &[&str], last: &str| {
            let is_valid =
                last.eq_ignore_ascii_case(value) || others.iter().any(|word| word.eq_ignore_ascii_case(value));
            (is_valid, format!("{} or {last}", others.join(", ")))
        };
        let (is_valid, expected) = match self.name.as_str() {
            "port" => (value.split(',').all(|port| port.parse::<u16>().is_ok()), "a number up to 65535".to_owned()),
            "hostaddr" => {
                (value.split(',').all(|address| address.parse::<IpAddr>().is_ok()), "an IP address".to_owned())
            }
            "statement-cache-capacity" => (value.parse::<usize>().is_ok(), "a whole number".to_owned()),
            "sslmode" => one_of(&["disable", "allow", "prefer", "require", "verify-ca"], "verify-full"),
            // `ssl=true` and `requiressl=1` are valid too, but never get here: `Parameters::add` handles them as
            // `sslmode`.
            "ssl" => (value == "false", "true or false".to_owned()),
            "requiressl" => (value == "0", "1 or 0".to_owned()),
            "channel_binding" | "gssencmode" => one_of(&["disable", "prefer"], "require"),
            "sslcertmode" => one_of(&["disable", "allow"], "require"),
            "sslnegotiation" => one_of(&["postgres"], "direct"),
            "ssl_min_protocol_version" if !value.is_empty() => one_of(&["TLSv1", "TLSv1.1", "TLSv1.2"], "TLSv1.3"),
            _ => return Ok(()),
        };
        if is_valid { Ok(()) } else { Err(format!("{} is {expected}", self.given_as)) }
    }
}

/// Decodes percent-encoding (`%XX`).
pub(super) fn decode(part: &str) -> Result<String, String> {
    let decoded = percent_decode_str(part).decode_utf8();
    Ok(decoded.map_err(|_| "a character is escaped, but not as UTF-8; a plain \"%\" is written %25")?.into_owned())
}
