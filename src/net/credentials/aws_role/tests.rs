//! Reads environment variables and example responses; sends no requests.

use postrider_email::delivery::ProviderSignal;

use super::*;

fn keys(role: AwsRole, variables: &[(&str, &str)]) -> Result<RoleKeys, SettingsError> {
    let second = Duration::from_secs(1);
    let access = ClientOptions { connect_timeout: second, timeout: second, ca_file: None, identity: None, proxy: None };
    let variable =
        |name: &str| variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned());
    RoleKeys::new(role, "eu-central-1", &access, variable)
}

const RELATIVE: (&str, &str) = ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/v2/credentials/1");
const ARN: (&str, &str) = ("AWS_ROLE_ARN", "arn:aws:iam::1:role/mail");
const TOKEN_FILE: (&str, &str) = ("AWS_WEB_IDENTITY_TOKEN_FILE", "/var/run/token");

#[test]
fn the_environment_selects_the_source_of_the_keys() {
    let url = |role, variables: &[(&str, &str)]| match keys(role, variables).unwrap().source {
        Source::Ec2 { base: url } | Source::Container { url, .. } | Source::WebIdentity { url, .. } => url.to_string(),
    };
    assert_eq!(url(AwsRole::Container, &[RELATIVE]), "http://169.254.170.2/v2/credentials/1");
    assert_eq!(url(AwsRole::WebIdentity, &[ARN, TOKEN_FILE]), "https://sts.eu-central-1.amazonaws.com/");
    let mode = |mode| ("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", mode);
    assert_eq!(url(AwsRole::Ec2, &[mode("IPv4")]), "http://169.254.169.254/");
    assert_eq!(url(AwsRole::Ec2, &[mode("IPv6")]), "http://[fd00:ec2::254]/");
    let own = ("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://127.0.0.1:8/");
    assert_eq!(url(AwsRole::Ec2, &[mode("IPv6"), own]), own.1);
    for private in
        ["http://169.254.170.23/v1", "http://[fd00:ec2::23]/v1", "http://127.0.0.1:8/v1", "https://keys.example/v1"]
    {
        assert_eq!(url(AwsRole::Container, &[("AWS_CONTAINER_CREDENTIALS_FULL_URI", private)]), private);
    }
}

#[test]
fn errors_name_the_environment_variable() {
    for (role, variables, expected) in [
        (
            AwsRole::Container,
            &[][..],
            "role: neither AWS_CONTAINER_CREDENTIALS_RELATIVE_URI nor AWS_CONTAINER_CREDENTIALS_FULL_URI is set",
        ),
        (
            AwsRole::Container,
            &[("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://keys.example/v1")],
            "role: AWS_CONTAINER_CREDENTIALS_FULL_URI needs https:// for another machine",
        ),
        (
            AwsRole::Ec2,
            &[("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "6")],
            "role: AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE is neither IPv4 nor IPv6",
        ),
        (AwsRole::WebIdentity, &[TOKEN_FILE], "role: AWS_ROLE_ARN is not set"),
        (
            AwsRole::WebIdentity,
            &[ARN, ("AWS_WEB_IDENTITY_TOKEN_FILE", "")],
            "role: AWS_WEB_IDENTITY_TOKEN_FILE is not set",
        ),
        (
            AwsRole::Ec2,
            &[("AWS_EC2_METADATA_DISABLED", "true")],
            "role: AWS_EC2_METADATA_DISABLED turns off the role of the instance",
        ),
        (
            AwsRole::Ec2,
            &[("AWS_EC2_METADATA_SERVICE_ENDPOINT", "here")],
            "role: AWS_EC2_METADATA_SERVICE_ENDPOINT is not an http:// or https:// URL",
        ),
    ] {
        assert_eq!(keys(role, variables).err().unwrap().to_string(), expected);
    }
}

#[test]
fn refusals_contain_the_error_code_of_aws() {
    let container = keys(AwsRole::Container, &[RELATIVE]).unwrap();
    let sts = keys(AwsRole::WebIdentity, &[ARN, TOKEN_FILE]).unwrap();
    let error = |code: &str| {
        format!(
            "<ErrorResponse><Error><Type>Sender</Type><Code>{code}</Code><Message>no</Message></Error></ErrorResponse>"
        )
    };
    let read = |status, body: &str| container.read_json(&ApiResponse::example(status, &[], body)).err().unwrap();
    let read_xml = |status, body: &str| sts.read_xml(&ApiResponse::example(status, &[], body)).err().unwrap();
    for (refusal, expected) in [
        (
            read(200, r#"{"Code":"AssumeRoleUnauthorizedAccess","Message":"EC2 cannot assume the role"}"#),
            "the container agent refused the role, AssumeRoleUnauthorizedAccess",
        ),
        (
            read(400, r#"{"code":"InvalidToken","message":"write to anna@example.com"}"#),
            "the container agent refused the role, InvalidToken",
        ),
        (read(200, "hello"), "the container agent gave an answer without credentials, 200"),
        (read_xml(400, &error("InvalidIdentityToken")), "AWS STS refused the web identity, InvalidIdentityToken"),
        (read_xml(403, "{}"), "AWS STS gave an answer without credentials, 403"),
    ] {
        assert_eq!((refusal.signal, refusal.cause.as_str()), (ProviderSignal::Misconfigured, expected));
    }
    for throttled in [read_xml(400, &error("Throttling")), read(400, r#"{"code":"ThrottlingException"}"#)] {
        assert_eq!(throttled.signal, ProviderSignal::Cooldown { retry_after: None }, "{}", throttled.cause);
    }
    let CredentialError { signal, cause } = read_xml(400, &error("IDPCommunicationError"));
    assert_eq!(signal, ProviderSignal::Failing { retry_after: None });
    assert_eq!(cause.as_str(), "AWS STS fails, IDPCommunicationError");
}
