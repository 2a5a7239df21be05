//! The server of the inbox page, as curl sees it.

use lettre::{AsyncSmtpTransport, AsyncTransport, Tokio1Executor, address::Envelope};
use postrider_devtools::sandbox::{
    Inbox,
    http::{Fault, HttpOptions, HttpServer},
    inbox_server::InboxServer,
    smtp::{SmtpOptions, SmtpServer},
};
use postrider_test_support::json_caller::client_builder;
use reqwest::{StatusCode, Url, header, redirect::Policy};
use serde_json::Value;

use super::http::{client, mail, post};

async fn sandbox() -> (InboxServer, HttpServer, SmtpServer) {
    let inbox = Inbox::default();
    let options = HttpOptions { name: "gateway".into(), inbox: inbox.clone(), token: None };
    let http = HttpServer::start(options).await.expect("it starts");
    let options = SmtpOptions { name: "relay".into(), inbox: inbox.clone(), ..SmtpOptions::default() };
    let smtp = SmtpServer::start(options).await.expect("it starts");
    let sign_in = "http://postrider.example/console/sign-in?key=k".parse().expect("a URL");
    let server =
        InboxServer::start(None, inbox, vec![http.switch(), smtp.switch()], sign_in, None).await.expect("it starts");
    (server, http, smtp)
}

#[tokio::test]
async fn emails_are_listed_and_shown_unchanged() {
    let (server, http, _smtp) = sandbox().await;
    let client = client();
    let mut sent = mail("m1", &["a@example.org"]);
    sent["subject"] = "<script>alert(1)</script>".into();
    post(&client, &http, "k1", &sent).await.expect("kept");
    let get = |path: &str| client.get(format!("{}{path}", server.url())).send();

    let list: Value = get("inbox").await.expect("an answer").json().await.expect("JSON");
    assert_eq!((&list[0]["provider"], &list[0]["recipients"][0]), (&"gateway".into(), &"a@example.org".into()));
    let shown: Value = get("inbox/0").await.expect("an answer").json().await.expect("JSON");
    assert_eq!(shown, sent);
    assert_eq!(get("inbox/1").await.expect("an answer").status(), StatusCode::NOT_FOUND);
    let page = get("").await.expect("an answer").text().await.expect("text");
    assert!(page.contains("&lt;script&gt;") && !page.contains("<script>"), "subjects are escaped");
    assert!(page.contains("1 email received."));
    let faults = get("faults").await.expect("an answer").text().await.expect("text");
    assert!(faults.contains("action=\"faults/relay/silent%3Adot?"));
    assert!(!page.contains("next="), "an email of another sender has no message to link to");
}

#[tokio::test]
async fn a_damaged_email_is_shown_as_a_mail_client_shows_it() {
    let (server, _http, smtp) = sandbox().await;
    let relay =
        AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous("127.0.0.1").port(smtp.address().port()).build();
    let envelope = Envelope::new(None, vec!["a@example.org".parse().expect("an address")]).expect("an envelope");
    let emails = [
        "Content-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: quoted-printable\n\nR=C3=BCckruf =C3",
        "Subject: =?x-klingon?Q?a?=\n\nRückruf",
        "Content-Transfer-Encoding: base64\n\nUsO8Y2tydWY=\n\n-- \nList",
        "Content-Type: multipart/mixed; boundary=x\n\n--x\nRückruf\n--x--",
    ];
    let mut not_shown = Vec::new();
    for (number, email) in emails.into_iter().enumerate() {
        relay.send_raw(&envelope, email.replace('\n', "\r\n").as_bytes()).await.expect("kept");
        let view = client().get(format!("{}inbox/{number}/view", server.url())).send().await.expect("an answer");
        if view.status() != StatusCode::OK || !view.text().await.expect("text").contains("Rückruf") {
            not_shown.push(email);
        }
    }
    assert_eq!(not_shown, [""; 0]);
}

#[tokio::test]
async fn an_email_is_listed_with_postriders_id_whatever_its_message_id() {
    let (server, http, _smtp) = sandbox().await;
    let client = client();
    let mut sent = mail("m1", &["a@example.org"]);
    sent["internet_message_id"] = "<own@shop.example>".into();
    post(&client, &http, "k1", &sent).await.expect("kept");

    let list = client.get(format!("{}inbox", server.url())).send().await.expect("an answer");
    let list: Value = list.json().await.expect("JSON");
    assert_eq!((&list[0]["id"], &list[0]["message_id"]), (&"m1".into(), &"own@shop.example".into()));
}

#[tokio::test]
async fn the_inbox_is_filtered_and_emptied_by_recipient() {
    let (server, http, _smtp) = sandbox().await;
    let client = client();
    for (id, to) in [("m0", "Ada+1@example.org"), ("m1", "ada@example.org"), ("m2", "bob@xn--bcher-kva.example")] {
        post(&client, &http, id, &mail(id, &[to, "archive@example.com"])).await.expect("kept");
    }
    let url = |query: &str| format!("{}inbox{query}", server.url());
    let ids = async |query: &str| {
        let list: Vec<Value> = client.get(url(query)).send().await.unwrap().json().await.expect("JSON");
        list.iter().map(|entry| entry["id"].as_str().unwrap()).collect::<Vec<_>>().join(" ")
    };
    for (recipient, expected) in [
        ("ada+1@EXAMPLE.org", "m0"),
        ("ada%2B1%40example.org", "m0"),
        ("ada@example.org", "m1"),
        ("*@example.org", "m0 m1"),
        ("archive@example.com", "m0 m1 m2"),
        ("bob@b%C3%BCcher.example", "m2"),
        ("ada", ""),
    ] {
        assert_eq!(ids(&format!("?recipient={recipient}")).await, expected, "{recipient}");
    }

    for mistake in ["?recipient=", "?to=ada@example.org", "?recipient=ada@example.org&recipient=bob@example.org"] {
        assert_eq!(client.delete(url(mistake)).send().await.unwrap().status(), StatusCode::BAD_REQUEST);
    }
    for (query, deleted, left) in [("?recipient=ada+1@example.org", 1, "m1 m2"), ("", 2, "")] {
        let answer: Value = client.delete(url(query)).send().await.unwrap().json().await.expect("JSON");
        assert_eq!(answer["deleted"], deleted);
        assert_eq!(ids("").await, left);
    }
    assert_eq!(client.get(url("/0")).send().await.unwrap().status(), StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn faults_are_set_only_by_post() {
    let (server, http, smtp) = sandbox().await;
    let client = client();
    let url = |path: &str| format!("{}faults/{path}", server.url());
    let status = |request: reqwest::RequestBuilder| async { request.send().await.expect("an answer").status() };

    assert_eq!(status(client.post(url("gateway/status%3A503%3A9"))).await, StatusCode::OK, "redirected to the page");
    assert_eq!(http.fault(), Fault::Status { code: 503, retry_after: Some(9) });
    assert_eq!(status(client.post(url("relay/refuse"))).await, StatusCode::OK);
    tokio::net::TcpStream::connect(smtp.address()).await.expect_err("it refuses");
    assert_eq!(status(client.post(url("relay/none"))).await, StatusCode::OK);
    tokio::net::TcpStream::connect(smtp.address()).await.expect("it listens again");

    assert_eq!(status(client.get(url("gateway/none"))).await, StatusCode::METHOD_NOT_ALLOWED);
    assert_eq!(status(client.post(url("gateway/nonsense"))).await, StatusCode::BAD_REQUEST);
    assert_eq!(status(client.post(url("nobody/none"))).await, StatusCode::NOT_FOUND);
    assert_eq!(http.fault(), Fault::Status { code: 503, retry_after: Some(9) });
}

#[tokio::test]
async fn a_page_of_another_origin_can_neither_read_the_inbox_nor_set_faults() {
    let (server, http, _smtp) = sandbox().await;
    let client = client();
    let own = format!("http://{}", server.address());
    let switch = || client.post(format!("{own}/faults/gateway/silent"));
    let table = [
        (client.get(server.url()).header(header::HOST, "rebound.example"), StatusCode::FORBIDDEN),
        (client.get(server.url()).header(header::HOST, "localhost:1"), StatusCode::OK),
        (switch().header(header::ORIGIN, "http://evil.example"), StatusCode::FORBIDDEN),
        (switch().header(header::ORIGIN, "null"), StatusCode::FORBIDDEN),
        (
            switch().header(header::ORIGIN, "https://127.0.0.1:1").header("sec-fetch-site", "same-site"),
            StatusCode::FORBIDDEN,
        ),
    ];
    for (request, expected) in table {
        assert_eq!(request.send().await.expect("an answer").status(), expected);
    }
    assert_eq!(http.fault(), Fault::None);
    let response = switch().header(header::ORIGIN, &own).send().await.expect("an answer");
    assert_eq!(response.status(), StatusCode::OK);
    assert_eq!(http.fault(), Fault::Silent);
}

#[tokio::test]
async fn buttons_work_behind_a_proxy_with_tls() {
    let (server, _http, _smtp) = sandbox().await;
    let press = |origin: &str| client().post(format!("{}empty", server.url())).header(header::ORIGIN, origin);
    for request in [
        press(&format!("https://{}", server.address())),
        press("https://workspace.example").header("sec-fetch-site", "same-origin"),
    ] {
        assert_eq!(request.send().await.expect("an answer").status(), StatusCode::OK);
    }
}

#[tokio::test]
async fn links_and_redirects_stay_under_the_path_prefix_of_a_proxy() {
    let (server, http, _smtp) = sandbox().await;
    post(&client(), &http, "k1", &mail("m1", &["a@example.org"])).await.expect("kept");
    let client = client_builder().redirect(Policy::none()).build().expect("a client");
    for path in ["", "?recipient=a@example.org", "faults"] {
        let page = client.get(format!("{}{path}", server.url())).send().await.unwrap().text().await.unwrap();
        assert!(page.contains("href=\"console/sign-in?key=k\"") && !page.contains("=\"/"), "{page}");
    }
    let public: Url = "https://workspace.example/mail/".parse().expect("a URL");
    for (path, target) in [("empty", ""), ("choices/gateway/works", ""), ("faults/gateway/none?back=faults", "faults")]
    {
        let answer = client.post(format!("{}{path}", server.url())).send().await.expect("an answer");
        let location = answer.headers()[header::LOCATION].to_str().unwrap();
        assert_eq!(public.join(path).unwrap().join(location).unwrap(), public.join(target).unwrap());
    }
}
