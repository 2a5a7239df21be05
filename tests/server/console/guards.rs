//! Sessions, form tokens, headers and bad input.

use postrider_config::Settings;
use postrider_monitoring::telemetry::version;
use postrider_test_support::{
    app::TestApp,
    caller::{emails, until},
    visitor::{Answer, Visitor},
};
use reqwest::Method;

use super::{KEY, System, hashes};

/// Each action, with fields that make it change something.
const ACTIONS: [(&str, &str); 12] = [
    ("lane-mode", "client=shop&chain=default&priority=NORMAL&mode=pause"),
    ("provider-mode", "provider=primary&mode=off"),
    ("test-provider", "provider=backup&key=k"),
    ("mark-seen", "client=shop"),
    ("release", "all=1"),
    ("confirm", "all=1"),
    ("retry-webhooks", "client=shop"),
    ("retry", "all=1"),
    ("resend-all", "client=other"),
    ("cancel", "all=1"),
    ("add-suppression", "address=ada@example.org"),
    ("remove-suppression", "address=ada@example.org"),
];

const CHANGES: &str = "audit_log where action not in ('SIGN_IN', 'VIEW_CONTENT')";

#[tokio::test]
async fn every_action_needs_a_session_its_token_the_own_site_and_the_scope() {
    let system = System::start().await;
    system.failed("shop", emails("a", 1)).await;
    let setup = system.setup.clone().unset("console.keys").set("process.roles", vec!["api"]);
    let setup = setup.set("clients.reader.keys", hashes("reader")).set("clients.reader.scopes", vec!["inspect"]);
    let beside = TestApp::start_on(system.app.database.clone(), &setup).await;
    let (operator, reader) = (Visitor::signed_in(&system.app, KEY).await, Visitor::signed_in(&beside, "reader").await);
    let (stranger, mut other) = (Visitor::new(&system.app).await, Visitor::signed_in(&system.app, KEY).await);
    for (page, fields) in ACTIONS {
        assert_eq!(stranger.post(page, fields).await.header("location"), "sign-in");
        reader.post(page, fields).await.assert(403, "scope operate");
        for token in ["", &operator.token] {
            other.token = token.to_owned();
            other.post(page, fields).await.assert(403, "The form was refused");
        }
        let from_elsewhere = operator.form(page, fields).header("sec-fetch-site", "same-site");
        Answer::to(from_elsewhere).await.assert(403, "The form was refused");
        operator.get(&format!("{page}?token={}&{fields}", operator.token)).await;
    }
    other.post("sign-out", "").await.assert(403, "The form was refused");
    assert_eq!(system.count(CHANGES).await, 0);
    beside.finish().await;

    for (page, fields) in ACTIONS {
        let expected = match page {
            "test-provider" => 200,
            // These act only on the messages that a page has counted.
            "release" | "confirm" | "retry" | "resend-all" | "cancel" => 409,
            _ => 303,
        };
        assert_eq!(operator.post(page, fields).await.status, expected, "{page}");
    }
    assert_eq!(system.count(CHANGES).await, 7);
    system.app.finish().await;
}

#[tokio::test]
async fn a_session_holds_at_every_process_until_it_is_ended_or_its_key_is_removed() {
    let system = System::start().await;
    let database = &system.app.database;
    let beside = TestApp::start_on(database.clone(), &system.setup).await;
    let rotated = TestApp::start_on(database.clone(), &system.setup.clone().set("console.keys", hashes("next"))).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    assert!(visitor.at(&beside).is_signed_in().await && !visitor.at(&rotated).is_signed_in().await);
    visitor.at(&beside).post("sign-out", "").await;
    assert!(!visitor.is_signed_in().await);
    tokio::join!(system.app.finish(), beside.finish(), rotated.finish());
}

#[tokio::test]
async fn a_session_expires_and_live_updates_do_not_prolong_it() {
    let system = System::start().await;
    let database = &system.app.database;
    let wait = || database.execute("update console_session set used_at = used_at - interval '40 minutes'");
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    wait().await;
    let renewed = "console_session where used_at > now() - interval '10 minutes'";
    until("it is renewed", || async { visitor.is_signed_in().await && system.count(renewed).await == 1 }).await;
    wait().await;
    Answer::to(visitor.request(Method::GET, "").header("x-live-update", "1")).await.assert(200, "Overview");
    wait().await;
    assert!(!visitor.is_signed_in().await);

    let visitor = Visitor::signed_in(&system.app, KEY).await;
    database.execute("update console_session set expires_at = expires_at - interval '12 hours'").await;
    assert!(!visitor.is_signed_in().await);
    Visitor::signed_in(&system.app, KEY).await;
    assert_eq!(system.count("console_session").await, 1);
    system.app.finish().await;
}

#[tokio::test]
async fn only_the_form_signs_in_and_it_takes_a_key_as_it_is_pasted() {
    let system = System::start().await;
    let mut visitor = Visitor::new(&system.app).await;
    visitor.get(&format!("sign-in?key={KEY}")).await.assert(200, "API key");
    visitor.post("sign-in", &format!("key={}", hashes(KEY)[0])).await.assert(403, "The key is unknown");
    let pasted = format!("key=%EF%BB%BF{KEY}%0D%0A");
    let answer = Answer::to(visitor.form("sign-in", &pasted).header("origin", "https://ops.example")).await;
    assert!(answer.header("set-cookie").ends_with("; HttpOnly; SameSite=Lax; Secure"), "{answer:?}");
    (visitor.cookie, visitor.token) = ("postrider-sign-in=".into(), String::new());
    visitor.post("sign-in", &pasted).await.assert(403, "The form was refused");
    assert_eq!(system.count("console_session").await, 1);
    system.app.finish().await;
}

#[tokio::test]
async fn it_is_closed_without_keys_without_the_api_and_where_a_key_is_not_enough() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    for (setup, status, text) in [
        (system.setup.clone().unset("console.keys"), 200, "No key can sign in yet"),
        (system.setup.clone().set("console.enabled", false), 404, "has no console"),
        (system.setup.clone().set("process.roles", vec!["dispatch"]), 404, "has no console"),
    ] {
        let app = TestApp::start_on(system.app.database.clone(), &setup).await;
        visitor.at(&app).get("sign-in").await.assert(status, text);
        app.finish().await;
    }
    let mut settings = Settings::default();
    settings.server.tls.require_client_certificate = true;
    assert!(!settings.has_console());
    system.app.finish().await;
}

#[tokio::test]
async fn pages_need_a_session_and_allow_nothing_inline() {
    let system = System::start().await;
    let id = system.failed("shop", emails("a", 1)).await.remove(0);
    let (visitor, stranger) = (Visitor::signed_in(&system.app, KEY).await, Visitor::new(&system.app).await);
    let pages = [
        "",
        "messages",
        "address?address=a@example.net",
        "providers",
        "clients",
        "clients?client=shop",
        "lanes",
        "report?by=tag",
        "setup",
        "webhooks",
        "suppressions",
        "audit",
        "refused",
        "unknown",
    ]
    .map(str::to_owned);
    for page in
        pages.into_iter().chain(["message", "retry", "download", "preview"].map(|page| format!("{page}?id={id}")))
    {
        assert!(stranger.get(&page).await.header("location").starts_with("sign-in"), "{page}");
        let answer = visitor.get(&page).await;
        assert_eq!([answer.header("cache-control"), answer.header("x-content-type-options")], ["no-store", "nosniff"]);
        let policy = answer.header("content-security-policy");
        if page.starts_with("preview") {
            assert!(policy.starts_with("sandbox; default-src 'none';") && !policy.contains("script-src"), "{policy}");
        } else {
            assert!(policy.starts_with("default-src 'none';") && policy.ends_with("frame-ancestors 'none'"));
            assert!(!policy.contains("unsafe") && !answer.body.contains(" style="), "{page}");
        }
    }
    system.app.finish().await;
}

#[tokio::test]
async fn bad_input_is_named_and_changes_nothing() {
    let system = System::start().await;
    system.failed("shop", emails("a", 1)).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    for (page, error) in [
        ("?hours=2", "hours: is not one of 1, 6, 24"),
        ("clients?hours=48", "hours: is not one of 1, 6, 24"),
        ("messages?status=gone", "Status: is not one of FAILED, QUEUED, NOT_YET_SENT"),
        ("messages?recipient=ada", "Recipient: has no"),
        ("messages?accepted_after=today", "Accepted from: is not a time"),
        ("messages?client=a&client=b", "Client: is given more than once"),
        ("messages?%3Cb%3E=1", "&lt;b&gt;: is not a filter"),
        ("messages?delivery=lost", "Delivery: is not one of DELIVERED"),
        ("messages?recipient_domain=a+b", "Recipient domain: is not a domain name"),
        ("messages?search=ada&search=bob", "Search: is given more than once"),
        ("address?address=ada", "address: has no"),
        ("messages?page=2", "page: is "),
        ("message", "id: is missing"),
        ("remove-and-retry?address=ada@example.org", "address: is not a field"),
        ("suppressions?domain=a+b", "Domain: is not a domain name"),
        ("remove-suppression?address=ada@example.org&reason=BOUNCE", "reason: is not a field"),
        ("audit?client=%00", "client: contains a null character"),
        ("cancel", "selection: is empty"),
        ("cancel?all=1&clinet=other", "clinet: is not a filter"),
        ("cancel?all=1&search=other", "Search: cannot be used for an action"),
        ("retry?all=1&cause=lost", "Cause: is not one of IP"),
        ("cancel?all=0", "all: is not one of"),
        ("cancel?id=01a231ab-bfb8-7e39-84bf-7aabb408eade&client=other", "client: is not a field"),
        ("resend-all?clinet=other", "clinet: is not a filter"),
        ("resend-all?search=other", "search: cannot be used to send emails again"),
    ] {
        visitor.get(page).await.assert(400, error);
    }
    for (page, fields, error) in [
        ("add-suppression", "address=ada@example.org&for_client=shop", "for_client: is not a field"),
        ("remove-suppression", "address=ada@example.org&reason=BOUNCE", "reason: is not a field"),
        ("provider-mode", "provider=other&mode=off", "provider: is not a provider"),
        ("provider-mode", "provider=primary", "mode: is missing"),
        ("add-suppression", "address=ada", "Address: has no"),
    ] {
        visitor.post(page, fields).await.assert(400, error);
    }
    assert_eq!(system.count(CHANGES).await, 0);
    system.app.finish().await;
}

#[tokio::test]
async fn signing_out_removes_the_cookie_even_if_the_database_refuses() {
    let system = System::start().await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    system.app.database.execute("drop table console_session cascade").await;
    let answer = visitor.post("sign-out", "").await;
    let removal = "postrider-session=; HttpOnly; SameSite=Lax; Max-Age=0";
    assert!(answer.headers.get_all("set-cookie").iter().any(|cookie| cookie == removal), "{answer:?}");
    system.app.finish().await;
}

#[tokio::test]
async fn a_suppression_needs_a_known_client_and_its_removal_says_if_others_remain() {
    let system = System::start().await;
    let setup = system.setup.clone().unset("console.keys");
    let setup = setup.set("clients.shop.keys", hashes(KEY)).set("clients.shop.scopes", vec!["operate"]);
    let app = TestApp::start_on(system.app.database.clone(), &setup).await;
    let mut visitor = Visitor::signed_in(&app, KEY).await;
    visitor.post("add-suppression", "address=a@example.org&client=shpo").await.assert(400, "Client: is not a client");
    visitor.post("add-suppression", "address=a@example.org&client=shop").await;
    visitor.post("add-suppression", "address=a@example.org").await;
    let removed = visitor.post("remove-suppression", "address=a@example.org&client=shop&at_providers=on").await;
    visitor.cookie += &format!("; {}", removed.cookie());
    visitor.get("suppressions").await.assert(200, "Removed 1 suppression. The address has other entries");
    tokio::join!(system.app.finish(), app.finish());
}

#[tokio::test]
async fn the_commit_is_shown_only_after_the_sign_in() {
    version::set_commit("0123456789abcdef");
    let system = System::start().await;
    let shown = concat!("Postrider ", env!("CARGO_PKG_VERSION"), " (0123456789ab)");
    Visitor::signed_in(&system.app, KEY).await.get("lanes").await.assert(200, shown);
    assert!(!Visitor::new(&system.app).await.get("sign-in").await.body.contains("0123456789ab"));
    system.app.finish().await;
}
