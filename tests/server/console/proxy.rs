//! Single sign-on: a trusted proxy names the user.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use postrider_test_support::{
    app::TestApp,
    documents::blocks,
    nginx::Nginx,
    visitor::{Answer, Visitor},
};
use reqwest::Method;

use super::{System, hashes};

const PROXY: (&str, &str) = ("postrider-proxy-key", "key-of-proxy");
const USER: &str = "x-forwarded-user";

async fn with_proxy(system: &System) -> TestApp {
    let setup = system.setup.clone().unset("console.keys").set("process.roles", vec!["api"]);
    let setup = setup
        .set("clients.sso.keys", hashes(PROXY.1))
        .set("clients.sso.scopes", vec!["inspect"])
        .set("clients.sso.user_header", "X-Forwarded-User")
        .set("clients.ada.keys", hashes("key-of-ada"))
        .set("clients.ada.scopes", vec!["operate"]);
    TestApp::start_on(system.app.database.clone(), &setup).await
}

async fn get(visitor: &Visitor, page: &str, headers: &[(&str, &str)]) -> Answer {
    let request = visitor.request(Method::GET, page);
    Answer::to(headers.iter().fold(request, |request, (name, value)| request.header(*name, value.as_bytes()))).await
}

#[tokio::test]
async fn the_user_of_a_proxy_is_signed_in_with_its_scope_and_only_through_it() {
    let system = System::start().await;
    let api = with_proxy(&system).await;
    let (mut visitor, zoe) = (Visitor::new(&api).await, [PROXY, (USER, "zoë<b>@example.com")]);
    let form = get(&visitor, "audit", &zoe).await.header("location").to_owned();
    let signed_in = get(&visitor, &form, &zoe).await;
    assert!(signed_in.status == 303 && signed_in.header("location").ends_with("audit"), "{signed_in:?}");
    visitor.cookie = signed_in.cookie();

    let page = get(&visitor, "audit", &zoe).await;
    page.assert(200, "sso:zoë&lt;b&gt;@example.com (inspect)");
    assert!(!page.body.contains("Sign out</button>"));
    assert_eq!(system.count("audit_log where client = 'sso:zoë<b>@example.com'").await, 1);
    assert_eq!(get(&visitor, "add-suppression", &zoe).await.status, 403);
    for others in [&[PROXY, (USER, "bob@example.com")][..], &zoe[..1], &zoe[1..], &[]] {
        assert_eq!(get(&visitor, "audit", others).await.status, 303, "{others:?}");
    }
    api.finish().await;
    system.app.finish().await;
}

#[tokio::test]
async fn a_name_is_trusted_only_with_the_key_of_a_proxy() {
    let system = System::start().await;
    let api = with_proxy(&system).await;
    let (visitor, long) = (Visitor::new(&api).await, "a".repeat(255));
    get(&visitor, "sign-in", &[(USER, "ada")]).await.assert(200, "API key");
    for headers in [
        &[(PROXY.0, "wrong"), (USER, "ada")][..],
        &[(PROXY.0, ""), (USER, "ada")],
        &[(PROXY.0, "key-of-ada"), (USER, "ada")],
        &[PROXY],
        &[PROXY, (USER, "")],
        &[PROXY, (USER, "a\tb")],
        &[PROXY, (USER, &long)],
        &[PROXY, (USER, "ada"), (USER, "bob")],
    ] {
        get(&visitor, "sign-in", headers).await.assert(403, "The proxy could not sign you in.");
    }
    visitor.post("sign-in", &format!("key={}", PROXY.1)).await.assert(403, "The key is unknown");
    assert_eq!(system.count("console_session").await, 0);
    assert!(visitor.sign_in("key-of-ada").await.is_signed_in().await);
    api.finish().await;
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "needs nginx"]
async fn the_documented_nginx_block_signs_its_user_in_and_replaces_a_forged_name() {
    let system = System::start().await;
    let api = with_proxy(&system).await;
    let users = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&users, "ines:{PLAIN}secret\n").unwrap();
    std::fs::set_permissions(&users, std::os::unix::fs::PermissionsExt::from_mode(0o644)).unwrap();
    let block = blocks("docs/security.md", "nginx").into_iter().find(|block| block.contains("PROXY_KEY")).unwrap();
    let block = block.replace("127.0.0.1:9464", &api.web_address().to_string()).replace("PROXY_KEY", PROXY.1);
    let nginx = Nginx::start(&block.replace("/etc/nginx/postrider-users", users.path().to_str().unwrap()), None).await;

    let mut visitor = Visitor::new(&api).await.through(format!("{}/console/", nginx.url));
    assert_eq!(get(&visitor, "sign-in", &[(USER, "ada")]).await.status, 401);
    let password = format!("Basic {}", STANDARD.encode("ines:secret"));
    let headers = [("authorization", password.as_str()), (USER, "ada")];
    visitor.cookie = get(&visitor, "sign-in", &headers).await.cookie();
    get(&visitor, "lanes", &headers).await.assert(200, "sso:ines (inspect)");
    api.finish().await;
    system.app.finish().await;
}
