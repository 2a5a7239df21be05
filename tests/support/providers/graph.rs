//! Microsoft Graph: the settings of an account and its responses.

use std::{
    sync::{LazyLock, mpsc},
    time::Duration,
};

use postrider_config::{self as config, ApiService, GraphAccount, OAuth};
use serde_json::json;

use super::{JSON, Way, api, subject::Subject};
use crate::{
    http_peer::response,
    token_server::{CLIENT_ID, CLIENT_SECRET, SCOPE, TokenServer},
};

pub const SUBJECT: Subject = Subject {
    kind: "graph",
    settings: |way: &Way| account(way, &SHARED_TOKEN_URL, None, Some(SCOPE)),
    accept: || response(202, "", ""),
    accept_status: 202,
    refuse: || refusal(400, "ErrorMimeContentInvalidBase64String", "Invalid base64 string for MIME content."),
    bad_credentials: || refusal(401, "InvalidAuthenticationToken", "Lifetime validation failed, the token is expired."),
    throttle_body: r#"{"error":{"code":"ApplicationThrottled","message":"Application is over its MailboxConcurrency limit."}}"#,
};

/// The token server of the shared tests. It has a thread of its own, since each test has its own runtime.
pub static SHARED_TOKEN_URL: LazyLock<String> = LazyLock::new(|| {
    let (started, url) = mpsc::channel();
    std::thread::spawn(move || {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
            let server = TokenServer::start(Duration::from_secs(3600)).await;
            // Short enough to fit into the text of a reply that echoes it.
            server.tokens.set_length(40);
            started.send(server.url()).unwrap();
            std::future::pending::<()>().await;
        });
    });
    url.recv().unwrap()
});

pub fn account(way: &Way, token_url: &str, mailbox: Option<&str>, scope: Option<&str>) -> config::Provider {
    let oauth = Box::new(OAuth {
        token_url: Some(token_url.to_owned()),
        client_id: Some(CLIENT_ID.to_owned()),
        client_secret: Some(CLIENT_SECRET.into()),
        scope: scope.map(str::to_owned),
        ..OAuth::default()
    });
    api(ApiService::Graph(GraphAccount { mailbox: mailbox.map(str::to_owned), oauth }), way)
}

pub fn error(code: &str, message: &str) -> String {
    json!({"error": {"code": code, "message": message, "innerError": {"request-id": "1"}}}).to_string()
}

pub fn refusal(status: u16, code: &str, message: &str) -> String {
    response(status, JSON, &error(code, message))
}
