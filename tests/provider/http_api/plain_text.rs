//! Text that a provider could take for HTML or for a template stays text.

use postrider_email::message::Requirement;
use postrider_test_support::{
    original,
    providers::{Way, brevo},
};
use serde_json::{Value, json};

use super::{Behaviour, HttpPeer, build, send_request, sent, summary, to_one};

/// The text and the HTML that Brevo gets for an email with these.
async fn bodies_at_brevo(text: Option<&str>, html: Option<&str>) -> [Value; 2] {
    let mut message = to_one();
    message.email.text = text.map(str::to_owned);
    message.email.html = html.map(str::to_owned);
    let json = sent(&brevo::SUBJECT, message).await.0.json();
    [json["textContent"].clone(), json["htmlContent"].clone()]
}

#[tokio::test]
async fn brevo_gets_no_text_that_it_would_turn_into_html() {
    let text = "Hi <b>Ada</b> & co,\r\n\r\n  4 < 5\n";
    let html = r#"<div style="white-space: pre-wrap">Hi &lt;b&gt;Ada&lt;/b&gt; &amp; co,<br><br>  4 &lt; 5</div>"#;
    assert_eq!(bodies_at_brevo(Some(text), None).await, [json!(text), json!(html)]);
}

#[tokio::test]
async fn brevo_gets_no_template_tag_in_the_html() {
    for (html, expected) in [
        ("<p>{{ contact.EMAIL }} {% if %} {# a #}</p>", "<p>&#123;{ contact.EMAIL }} &#123;% if %} &#123;# a #}</p>"),
        ("<a href='/?q={{{ö}}}'>{ a }</a>{", "<a href='/?q=&#123;&#123;{ö}}}'>{ a }</a>{"),
        (
            "{#<STYLE>@media print{#a{top:0}}</Style>{#<style>b{#c",
            "&#123;#<STYLE>@media print{ #a{top:0}}</Style>&#123;#<style>b{ #c",
        ),
    ] {
        assert_eq!(bodies_at_brevo(Some("{ a }"), Some(html)).await, [json!("{ a }"), json!(expected)]);
    }
}

#[tokio::test]
async fn a_text_with_a_template_tag_reaches_brevo_only_as_html() {
    let html = r#"<div style="white-space: pre-wrap">Password: a&#123;%b</div>"#;
    assert_eq!(bodies_at_brevo(Some("Password: a{%b"), None).await, [Value::Null, json!(html)]);
    assert_eq!(bodies_at_brevo(Some("{{ a }}"), Some("<p>a</p>")).await, [Value::Null, json!("<p>a</p>")]);
}

#[tokio::test]
async fn a_subject_with_a_template_tag_is_not_offered_to_brevo() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer((brevo::SUBJECT.accept)())]).await;
    let account = build(&(brevo::SUBJECT.settings)(&Way::to(&peer.base())));
    for subject in ["Re: {{ contact.EMAIL }}", "100 {% off", "Ticket {#7}"] {
        let mut message = to_one();
        message.email.subject = subject.to_owned();
        let outcome = account.send(send_request(message, &[0])).await;
        assert_eq!(summary(&outcome), "UNFIT_HERE MESSAGE_AT_PROVIDER capability / neutral", "{subject}");
    }
    assert!(peer.is_quiet());
}

#[tokio::test]
async fn a_template_tag_in_the_subject_of_a_mime_email_is_split_for_brevo() {
    let mime = b"From: billing@shop.example\r\nSubject: {{{ a }}} {#7}\r\n\r\nHello\r\n";
    let mut message = original::message_of(mime, Requirement::SevenBit);
    message.email.subject = "{{{ a }}} {#7}".to_owned();
    let (request, outcome) = sent(&brevo::SUBJECT, message).await;
    assert_eq!(request.json()["subject"], "{ { { a }}} { #7}");
    let detail = &outcome.verdicts[0].1.detail;
    assert!(detail.contains("template tag in the subject split"), "{detail}");
}
