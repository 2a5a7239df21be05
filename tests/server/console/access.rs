//! Signing in and out, what each scope may see and do, and access through nginx.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use postrider_proto::v1::{Attachment, ProviderMode, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    browser::Browser,
    caller::{email_to, emails, until},
    certificates::TestCa,
    chromium::Scripts,
    documents::blocks,
    nginx::Nginx,
    visitor::url,
};

use super::{KEY, System, column, hashes, open_message, sign_in};

/// A second process on the system's database, with a client for each scope. The key of each is its scope.
pub async fn with_clients(system: &System) -> TestApp {
    let mut setup = system.setup.clone().unset("console.keys").set("process.roles", vec!["api"]);
    for (name, scope) in
        [("ada", "operate"), ("sam", "support"), ("ines", "inspect"), ("mo", "monitor"), ("shop", "send")]
    {
        setup = setup.set(&format!("clients.{name}.keys"), hashes(scope));
        setup = setup.set(&format!("clients.{name}.scopes"), vec![scope]);
    }
    TestApp::start_on(system.app.database.clone(), &setup).await
}

/// The source of every page that links lead to, directly or not, by its URL.
async fn reachable_pages(browser: &Browser) -> BTreeMap<String, String> {
    // One script for each page, since the browser limits the time of a script.
    let script = "return (async (url) => {
        const answer = await fetch(url);
        if (!answer.ok) throw new Error(`${url}: ${answer.status}`);
        const source = await answer.text();
        const { links } = new DOMParser().parseFromString(source, 'text/html');
        return [source, Array.from(links, ({ href }) => href.split('#')[0])];
    })(arguments[0])";
    let (mut pages, mut unread) = (BTreeMap::new(), vec![browser.url().await]);
    while let Some(url) = unread.pop() {
        if let Entry::Vacant(entry) = pages.entry(url) {
            let (source, links): (String, Vec<String>) = browser.run(script, &[entry.key()]).await;
            entry.insert(source);
            unread.extend(links);
        }
    }
    pages
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn only_the_right_key_signs_in_and_signing_out_ends_the_session() {
    let system = System::start().await;
    let (api, browser) = (with_clients(&system).await, Browser::start(Scripts::Off).await);
    let wanted = url(&api, "messages?status=FAILED");
    browser.open(&wanted).await;
    for key in ["wrong", "send"] {
        sign_in(&browser, key).await;
        browser.sees_in("[role=alert]", "The key is unknown").await;
        assert_eq!(system.count("console_session").await, 0);
    }

    sign_in(&browser, "operate").await;
    browser.sees("ada (operate)").await;
    assert_eq!((browser.url().await, system.count("console_session").await), (wanted, 1));
    assert_eq!(browser.run::<String>("return document.cookie", &[]).await, "", "scripts can read no cookie");

    browser.press("Sign out").await;
    browser.sees("You are signed out.").await;
    assert_eq!(system.count("console_session").await, 0);
    browser.client.back().await.unwrap();
    browser.sees_in("h1", "Sign in").await;

    sign_in(&browser, "inspect").await;
    browser.press("Audit log").await;
    assert_eq!(column(&browser, "Who").await, ["ines (console)", "ada (console)", "ada (console)"]);
    assert_eq!(column(&browser, "Action").await, ["Sign in", "Sign out", "Sign in"]);
    system.finish(browser).await;
    api.finish().await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_reader_is_offered_no_action_and_cannot_retry_with_a_form_of_their_own() {
    let system = System::start().await;
    let id = system.failed("shop", emails("ada", 1)).await.remove(0);
    system.app.set_provider_mode("backup", ProviderMode::Off).await.unwrap();
    let (api, browser) = (with_clients(&system).await, Browser::start(Scripts::On).await);
    let post_retry = async || {
        let script = "const form = control('Sign out').form;
            form.action = 'retry';
            form.insertAdjacentHTML('beforeend', arguments[0])";
        let fields = format!("<input type=hidden name=id value={id}>");
        browser.run::<()>(script, &[&format!("{fields}<button>Post</button>")]).await;
        browser.press("Post").await;
    };
    browser.open(&url(&api, "")).await;
    for key in ["inspect", "monitor"] {
        sign_in(&browser, key).await;
        for (url, page) in reachable_pages(&browser).await {
            let posts = page.matches("method=\"post\"").count() - page.matches("action=\"sign-out\"").count();
            assert!(posts == 0 && !page.contains("…</"), "{key} is offered an action at {url}: {page}");
        }
        browser.open(&format!("retry?id={id}")).await;
        browser.sees("This needs a key with the scope support.").await;
        post_retry().await;
        browser.sees("This needs a key with the scope support.").await;
        browser.press("Sign out").await;
    }
    assert_eq!(system.count("event where kind = 'RETRIED'").await, 0);

    sign_in(&browser, "operate").await;
    browser.open(&format!("retry?id={id}")).await;
    browser.press("Retry 1 message").await;
    system.reach(&[id], Status::SuccessSent).await;
    system.finish(browser).await;
    api.finish().await;
}

/// An email with the word "private" in each field that a monitor must not see.
fn private_email() -> SendEmailRequest {
    let mut request = email_to("private-to@example.net");
    let email = request.email.as_mut().unwrap();
    email.from.as_mut().unwrap().address = "private-from@shop.example".into();
    email.to[0].name = "private-name".into();
    email.subject = "private-subject".into();
    email.text = "private-text".into();
    email.html = "<p>private-html</p>".into();
    email.tags = vec!["private-tag".into()];
    email.metadata.insert("customer".into(), "private-metadata".into());
    let (filename, content_type) = ("private-file.txt".into(), "text/plain".into());
    email.attachments = vec![Attachment { filename, content_type, content: "text".into(), ..Default::default() }];
    request
}

/// Lets the first provider quote private words: in rejecting a message, and in refusing all service.
async fn let_provider_quote(system: &System) -> String {
    system.app.set_provider_mode("backup", ProviderMode::Off).await.unwrap();
    until("it is off", || async { system.app.mode_is("backup", "off") }).await;
    system.set_fault("status:rcpt:550 5.1.1 no user private-reply");
    let id = system.app.send(private_email()).await;
    system.app.wait_for(&id, Status::FailedNotRetryable).await;
    system.set_fault("status:mail:530 5.7.0 private-cause must authenticate");
    let waiting = system.app.send(email_to("private-waiting@example.net")).await;
    system.app.wait(&waiting, |status| !status.events.is_empty()).await;
    id
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_monitor_sees_no_address_or_content_on_any_page() {
    let system = System::start().await;
    let id = let_provider_quote(&system).await;
    let (api, browser) = (with_clients(&system).await, Browser::start(Scripts::On).await);
    // These actions put addresses and a tag into the audit log.
    browser.open(&url(&api, "add-suppression?address=private-listed@example.net&detail=private-note")).await;
    sign_in(&browser, "operate").await;
    browser.press("Suppress the address").await;
    browser.open("cancel?all=1&tag=private-tag&recipient=private-to@example.net").await;
    browser.press("Cancel 1 message").await;

    browser.press("Sign out").await;
    sign_in(&browser, "inspect").await;
    let everything: String = reachable_pages(&browser).await.into_values().collect();
    for word in "to from name subject text html tag metadata file reply cause waiting listed note".split(' ') {
        assert!(everything.contains(&format!("private-{word}")), "the scope inspect does not see {word}");
    }

    browser.press("Sign out").await;
    sign_in(&browser, "monitor").await;
    let pages = reachable_pages(&browser).await;
    assert!(pages[&url(&api, &format!("message?id={id}"))].contains("550 5.1.1"));
    for (url, page) in pages {
        assert!(!page.contains("private-") && !page.contains('@'), "{url}: {page}");
    }
    for page in [
        "preview?id=ID",
        "download?id=ID",
        "export",
        "export-refused",
        "suppressions",
        "messages?recipient=a@b.example",
        "messages?tag=a",
    ] {
        browser.open(&page.replace("ID", &id)).await;
        browser.sees("This needs a key with the scope inspect.").await;
    }
    system.finish(browser).await;
    api.finish().await;
}

#[tokio::test]
#[ignore = "needs chromium and nginx"]
async fn the_documented_nginx_block_serves_it_below_a_prefix_with_and_without_tls() {
    let system = System::start().await;
    let block = &blocks("docs/security.md", "nginx")[0];
    let locations = block.replace("127.0.0.1:9464", &system.app.web_address().to_string());
    assert_ne!(&locations, block, "the block has another address");
    let browser = Browser::start(Scripts::On).await;
    for (client, tls) in [("plain", None), ("tls", Some(TestCa::new().issue("127.0.0.1")))] {
        let nginx = Nginx::start(&locations, tls.as_ref()).await;
        let ids = system.failed(client, [private_email()]).await;
        let console = format!("{}/mail/console", nginx.url);
        browser.open(&console).await;
        sign_in(&browser, KEY).await;
        browser.sees("Update every 5 seconds").await;
        let cookie = browser.client.get_named_cookie("postrider-session").await.unwrap();
        assert_eq!((cookie.path(), cookie.secure()), (Some("/mail/console"), Some(tls.is_some())));

        browser.press("Messages").await;
        open_message(&browser, &ids[0]).await;
        for name in ["Retry…", "Retry 1 message"] {
            browser.press(name).await;
        }
        browser.sees("Retried 1 message.").await;
        system.reach(&ids, Status::SuccessSent).await;
        browser.client.enter_frame(0).await.unwrap();
        browser.sees("private-html").await;
        browser.client.enter_parent_frame().await.unwrap();

        browser.press("Sign out").await;
        assert!(browser.url().await.starts_with(&format!("{console}/sign-in")));
        // The page may still load its icon when nginx stops.
        browser.open("about:blank").await;
    }
    system.finish(browser).await;
}
