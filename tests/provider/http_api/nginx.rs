//! A real nginx between the service and the provider, which answers with its own pages when the provider is gone.

use postrider_test_support::{
    nginx::Nginx,
    providers::{Way, subject::SUBJECTS},
};

use super::{build, carried_by_all, send_request};

/// The outcome of each adapter, with that path before the provider's own.
async fn outcomes(nginx: &Nginx, path: &str) -> Vec<String> {
    let way = Way::to(&format!("{}/{path}", nginx.url));
    let mut outcomes = Vec::new();
    for subject in SUBJECTS {
        let account = build(&(subject.settings)(&way));
        let outcome = account.send(send_request(carried_by_all(), &[0, 1, 2, 3])).await;
        let (_, verdict) = &outcome.verdicts[0];
        outcomes.push(format!("{} {} {}", verdict.class.as_str(), verdict.code, super::health(outcome.signal)));
    }
    outcomes
}

#[tokio::test]
#[ignore = "needs nginx"]
async fn an_error_of_a_proxy_is_an_unknown_outcome_and_its_page_is_not_an_acceptance() {
    // Bound without listening: no other process can get the port, and connections are refused.
    let gone = tokio::net::TcpSocket::new_v4().unwrap();
    gone.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let locations = format!(
        "location /gone/ {{ proxy_pass http://{}; }}\n\
         location /page/ {{ default_type text/html; return 200 '<html><body>Welcome</body></html>'; }}\n\
         location /login/ {{ return 302 /page/; }}\n\
         location /busy/ {{ return 503; }}",
        gone.local_addr().unwrap()
    );
    let nginx = Nginx::start(&locations, None).await;
    for (path, expected) in [
        ("gone/", "OUTCOME_UNKNOWN 502 failing"),
        ("page/", "MISCONFIGURED 200 misconfigured"),
        ("login/", "MISCONFIGURED 302 misconfigured"),
        ("busy/", "UNAVAILABLE 503 failing"),
    ] {
        for (subject, outcome) in SUBJECTS.iter().zip(outcomes(&nginx, path).await) {
            assert_eq!(outcome, expected, "{} behind {path}", subject.kind);
        }
    }
}
