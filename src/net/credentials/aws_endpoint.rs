//! Finds the URL of an AWS service from the region and from the environment variables that the AWS SDKs read.

use postrider_config::AwsPartition;
use reqwest::Url;

use crate::outbound::{SettingsError, parse_url};

/// A service that Postrider calls.
#[derive(Clone, Copy, PartialEq)]
pub enum AwsService {
    Ses,
    Sts,
}

/// Reads an environment variable. An empty value counts as not set.
pub fn environment(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// Whether an environment variable is set to "true", ignoring case.
pub(crate) fn is_true(value: Option<String>) -> bool {
    value.is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

impl AwsService {
    /// Returns the endpoint URL from the environment if one is set, and otherwise the service's default URL in the
    /// region. `variable` looks up an environment variable.
    pub fn url(self, region: &str, variable: impl Fn(&str) -> Option<String>) -> Result<Url, SettingsError> {
        let service_variable = match self {
            Self::Ses => "AWS_ENDPOINT_URL_SESV2",
            Self::Sts => "AWS_ENDPOINT_URL_STS",
        };
        let configured =
            [service_variable, "AWS_ENDPOINT_URL"].into_iter().find_map(|name| Some((name, variable(name)?)));
        match configured.filter(|_| !is_true(variable("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"))) {
            Some((name, url)) => parse_url(&url)
                .map_err(|_| SettingsError::new(name, "expected an http:// or https:// URL without credentials")),
            None => parse_url(&format!("https://{}", self.host(region, variable))),
        }
    }

    /// Follows `endpoint-rule-set-1.json` of each service in the AWS SDKs.
    fn host(self, region: &str, variable: impl Fn(&str) -> Option<String>) -> String {
        let is_dual_stack = is_true(variable("AWS_USE_DUALSTACK_ENDPOINT"));
        let is_fips = is_true(variable("AWS_USE_FIPS_ENDPOINT"));
        let name = match self {
            Self::Ses if is_fips => "email-fips",
            Self::Ses => "email",
            // In GovCloud, the default STS host is also the FIPS endpoint.
            Self::Sts if is_fips && (is_dual_stack || !region.starts_with("us-gov-")) => "sts-fips",
            Self::Sts => "sts",
        };
        let AwsPartition { domain, dual_stack_domain } = AwsPartition::for_region(region);
        format!("{name}.{region}.{}", if is_dual_stack { dual_stack_domain } else { domain })
    }
}

#[cfg(test)]
mod tests {
    use super::{AwsService::*, *};

    const FIPS: (&str, &str) = ("AWS_USE_FIPS_ENDPOINT", "True");
    const DUAL_STACK: (&str, &str) = ("AWS_USE_DUALSTACK_ENDPOINT", "true");

    fn url(service: AwsService, region: &str, variables: &[(&str, &str)]) -> String {
        let variable =
            |name: &str| variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned());
        service.url(region, variable).map_or_else(|error| error.to_string(), String::from)
    }

    #[test]
    fn the_host_depends_on_the_partition_on_fips_and_on_dual_stack() {
        for (service, region, variables, host) in [
            (Ses, "eu-central-1", &[][..], "email.eu-central-1.amazonaws.com"),
            (Ses, "us-east-1", &[("AWS_USE_FIPS_ENDPOINT", "false")], "email.us-east-1.amazonaws.com"),
            (Ses, "us-east-1", &[FIPS], "email-fips.us-east-1.amazonaws.com"),
            (Ses, "us-east-1", &[DUAL_STACK], "email.us-east-1.api.aws"),
            (Ses, "us-east-1", &[FIPS, DUAL_STACK], "email-fips.us-east-1.api.aws"),
            (Ses, "us-gov-west-1", &[FIPS], "email-fips.us-gov-west-1.amazonaws.com"),
            (Ses, "eusc-de-east-1", &[], "email.eusc-de-east-1.amazonaws.eu"),
            (Sts, "eusc-de-east-1", &[DUAL_STACK], "sts.eusc-de-east-1.api.amazonwebservices.eu"),
            (Sts, "cn-north-1", &[], "sts.cn-north-1.amazonaws.com.cn"),
            (Sts, "us-isob-east-1", &[], "sts.us-isob-east-1.sc2s.sgov.gov"),
            (Sts, "us-east-1", &[FIPS], "sts-fips.us-east-1.amazonaws.com"),
            (Sts, "us-gov-west-1", &[FIPS], "sts.us-gov-west-1.amazonaws.com"),
            (Sts, "us-gov-west-1", &[FIPS, DUAL_STACK], "sts-fips.us-gov-west-1.api.aws"),
        ] {
            assert_eq!(url(service, region, variables), format!("https://{host}/"));
        }
    }

    #[test]
    fn the_url_of_one_service_precedes_that_of_all_and_both_can_be_ignored() {
        let (general_url, ses_url) =
            (("AWS_ENDPOINT_URL", "https://all.example/"), ("AWS_ENDPOINT_URL_SESV2", "https://ses.example/"));
        let ignore = ("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true");
        for (service, variables, expected) in [
            (Ses, &[general_url, FIPS][..], general_url.1),
            (Ses, &[general_url, ses_url], ses_url.1),
            (Sts, &[general_url, ses_url], general_url.1),
            (Ses, &[general_url, ses_url, ignore], "https://email.us-east-1.amazonaws.com/"),
            (
                Sts,
                &[("AWS_ENDPOINT_URL", "here")],
                "AWS_ENDPOINT_URL: expected an http:// or https:// URL without credentials",
            ),
        ] {
            assert_eq!(url(service, "us-east-1", variables), expected);
        }
    }
}
