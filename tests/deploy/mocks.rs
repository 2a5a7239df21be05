//! Stand-ins for the providers of the guides. Each takes only `TOKEN`.

use std::sync::Arc;

use axum::{
    Json, Router,
    extract::State,
    http::{HeaderMap, StatusCode},
    routing::{get, post},
};
use parking_lot::Mutex;
use serde_json::{Value, json};

pub const TOKEN: &str = "the-server-token";

/// The subjects of the emails that a provider has accepted.
pub type Subjects = Arc<Mutex<Vec<String>>>;

/// Starts a stand-in for Postmark, and returns its URL.
pub async fn start_postmark(subjects: Subjects) -> String {
    fn authenticate(headers: &HeaderMap) -> Result<(), (StatusCode, Json<Value>)> {
        let refusal = json!({"ErrorCode": 10, "Message": "The Server Token you provided is not valid."});
        let is_valid = headers.get("x-postmark-server-token").is_some_and(|token| token == TOKEN);
        is_valid.then_some(()).ok_or((StatusCode::UNAUTHORIZED, Json(refusal)))
    }
    let send = async |State(subjects): State<Subjects>, headers: HeaderMap, Json(email): Json<Value>| {
        authenticate(&headers).map(|()| {
            subjects.lock().push(email["Subject"].as_str().unwrap().to_owned());
            Json(json!({"ErrorCode": 0, "Message": "OK", "MessageID": email["Metadata"]["postrider_id"]}))
        })
    };
    let check = async |headers: HeaderMap| authenticate(&headers).map(|()| Json(json!({"ID": 1})));
    let router = Router::new().route("/email", post(send)).route("/server", get(check)).with_state(subjects);
    serve(router).await
}

/// Starts a stand-in for Resend, and returns its URL. The ID of an email there is its subject in hexadecimal.
pub async fn start_resend(subjects: Subjects) -> String {
    fn authenticate(headers: &HeaderMap) -> Result<(), (StatusCode, Json<Value>)> {
        let refusal = json!({"statusCode": 401, "name": "validation_error", "message": "API key is invalid"});
        let is_valid = headers.get("authorization").is_some_and(|value| *value == *format!("Bearer {TOKEN}"));
        is_valid.then_some(()).ok_or((StatusCode::UNAUTHORIZED, Json(refusal)))
    }
    let send = async |State(subjects): State<Subjects>, headers: HeaderMap, Json(email): Json<Value>| {
        authenticate(&headers).map(|()| {
            let subject = email["subject"].as_str().unwrap();
            subjects.lock().push(subject.to_owned());
            Json(json!({"id": hex::encode(subject)}))
        })
    };
    let domains = json!({"data": [{"name": "example.com", "status": "verified"}]});
    let check = async move |headers: HeaderMap| authenticate(&headers).map(|()| Json(domains));
    serve(Router::new().route("/emails", post(send)).route("/domains", get(check)).with_state(subjects)).await
}

async fn serve(router: Router) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, router).into_future());
    url
}

/// Asserts that the output has these lines in this order, each given by some of its words.
#[track_caller]
pub fn assert_lines(output: &str, expected: &[&[&str]]) {
    let mut lines = output.lines();
    for words in expected {
        assert!(lines.any(|line| words.iter().all(|word| line.contains(word))), "{words:?} is missing from:\n{output}");
    }
}
