//! The content of an email: its preview, text, source and download.

use std::{
    fs,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use fantoccini::Locator;
use postrider_proto::v1::Attachment;
use postrider_test_support::{
    browser::Browser,
    caller::{email_to, until},
    chromium::Scripts,
    http_peer::{Behaviour, HttpPeer, response},
};
use serde_json::json;
use tokio::{io::AsyncWriteExt, net::TcpListener};
use tokio_util::task::AbortOnDropHandle;

use super::System;

/// Ways in which HTML contacts the server at `URL`. Some need a click on the element with the class `click`.
const HOSTILE: [&str; 17] = [
    "<img src='URL'>",
    "<img srcset='URL 1x'>",
    "<table background='URL'><tr><td>Table</table>",
    "<p style='background: url(URL)'>Background</p>",
    "<style>@import 'URL';</style>",
    "<style>@font-face { font-family: remote; src: url(URL) } q { font-family: remote }</style><q>Font</q>",
    "<link rel=stylesheet href='URL'>",
    "<link rel=preconnect href='URL'>",
    "<iframe src='URL'></iframe>",
    "<meta http-equiv=refresh content='0; url=URL'>",
    "<form method=post action='URL'><button><b class=click>Send</b></button></form>",
    "<a class=click href='URL'>Link</a>",
    "<script src='URL'></script>",
    "<script>document.title = 'ran'; fetch('URL')</script>",
    "<img src='data:,' onerror=\"document.title = 'ran'; fetch('URL')\">",
    "<svg><image href='URL' width=9 height=9 /></svg>",
    "<svg onload=\"document.title = 'ran'; fetch('URL')\"></svg>",
];

/// A sender's server. It counts connections, since even one without a request shows that the email was opened.
struct Tracker {
    url: String,
    connections: Arc<AtomicUsize>,
    _accepting: AbortOnDropHandle<()>,
}

impl Tracker {
    async fn start() -> Self {
        // At 127.0.0.1, another test could still be calling a stopped server that had this port.
        let listener = TcpListener::bind("127.0.0.2:0").await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        let connections = Arc::new(AtomicUsize::new(0));
        let counter = connections.clone();
        let accepting = tokio::spawn(async move {
            let mut open = Vec::new();
            while let Ok((mut stream, _)) = listener.accept().await {
                counter.fetch_add(1, Ordering::SeqCst);
                // With this status the browser stays on its page. It may have closed the connection already.
                stream.write_all(response(204, "connection: close\r\n", "").as_bytes()).await.ok();
                open.push(stream);
            }
        });
        Self { url, connections, _accepting: AbortOnDropHandle::new(accepting) }
    }

    fn connections(&self) -> usize {
        self.connections.load(Ordering::SeqCst)
    }
}

/// Clicks with the mouse, since a browser may connect as soon as the pointer is over a link. Returns how often.
async fn click_all(browser: &Browser) -> usize {
    let targets = browser.client.find_all(Locator::Css(".click")).await.unwrap();
    for target in &targets {
        target.click().await.unwrap();
    }
    targets.len()
}

/// The control: served as it is, each piece of HTML does reach a tracker from this browser.
async fn each_connects_when_served_raw(browser: &Browser) {
    for html in HOSTILE {
        let tracker = Tracker::start().await;
        let page = response(200, "content-type: text/html\r\n", &html.replace("URL", &tracker.url));
        let server = HttpPeer::start(&[Behaviour::Answer(page)]).await;
        browser.open(&server.base().replace("localhost", "127.0.0.1")).await;
        click_all(browser).await;
        until(html, || async { tracker.connections() > 0 }).await;
    }
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn the_preview_of_hostile_html_loads_nothing_and_runs_nothing() {
    let (system, tracker) = (System::start().await, Tracker::start().await);
    let hostile = HOSTILE.map(|html| html.replace("URL", &tracker.url));
    let mut request = email_to("ada@example.net");
    let email = request.email.as_mut().unwrap();
    email.html = format!("{}<p>The end</p>", hostile.concat());
    (email.subject, email.text) = (hostile[0].clone(), format!("</pre>{}", email.html));
    let id = system.sent(request).await;

    let browser = system.browser(Scripts::On, &format!("message?id={id}&view=text")).await;
    browser.sees_in("dd", &hostile[0]).await;
    browser.sees_in("pre", &hostile.concat()).await;
    browser.press("Source").await;
    assert_eq!(browser.take_log().await, [""; 0]);

    let does_nothing = async || {
        browser.sees("The end").await;
        assert_eq!(click_all(&browser).await, 2);
        let state: [String; 3] = browser.run("return [document.title, origin, location.pathname]", &[]).await;
        assert_eq!(state, ["Email", "null", "/console/preview"]);
    };
    browser.press("HTML").await;
    browser.client.enter_frame(0).await.unwrap();
    does_nothing().await;
    // An operator can also open the frame in a tab of its own.
    browser.open(&format!("preview?id={id}")).await;
    does_nothing().await;
    let log = browser.take_log().await;
    assert!(log.iter().any(|line| line.contains("Content Security Policy")), "the policy blocks CSS requests: {log:?}");

    each_connects_when_served_raw(&browser).await;
    assert_eq!(tracker.connections(), 0);
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn an_email_is_shown_with_its_styles_and_images_and_downloaded_as_it_was_sent() {
    let system = System::start().await;
    let mut request = email_to("ada@example.net");
    let email = request.email.as_mut().unwrap();
    email.html = "<h1 style='color: #008000'>Grüße, 世界</h1><img src='cid:logo'>".into();
    email.attachments = vec![Attachment {
        filename: "logo.gif".into(),
        content_type: "image/gif".into(),
        content_id: "logo".into(),
        content: STANDARD.decode("R0lGODlhAQABAIAAAAAAAP///ywAAAAAAQABAAACAkQBADs=").unwrap().into(),
    }];
    let id = system.sent(request).await;

    let browser = system.browser(Scripts::Off, &format!("message?id={id}")).await;
    browser.sees("logo.gif image/gif, 35 bytes").await;
    browser.client.enter_frame(0).await.unwrap();
    browser.sees("Grüße, 世界").await;
    let script = "return [getComputedStyle(all('h1')[0]).color, document.images[0].naturalWidth]";
    assert_eq!(browser.run::<(String, u32)>(script, &[]).await, ("rgb(0, 128, 0)".into(), 1));
    browser.client.enter_parent_frame().await.unwrap();
    browser.press("Text").await;
    assert_eq!(browser.texts("pre").await, ["Enclosed."]);
    browser.press("Source").await;
    browser.sees_in("pre", &format!("Message-ID: <{id}@shop.example>")).await;

    let folder = tempfile::tempdir().unwrap();
    browser
        .devtools("Browser.setDownloadBehavior", json!({ "behavior": "allow", "downloadPath": folder.path() }))
        .await;
    browser.click("Download as .eml").await;
    let (file, sent) =
        (folder.path().join(format!("{id}.eml")), system.inbox.all()[0].content.bytes().cloned().unwrap());
    until("the file has the bytes that were sent", || async { fs::read(&file).is_ok_and(|bytes| bytes == sent) }).await;
    system.finish(browser).await;
}
