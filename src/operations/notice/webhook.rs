//! Posts a notice to `alerts.webhook_url`, in the format that the service there asks for.

use postrider_config::{Alerts, WebhookFormat};
use secrecy::ExposeSecret as _;
use serde_json::{Value, json};
use url::Url;

use super::{
    Notice, chat,
    wording::{Installation, clean},
};
use crate::webhooks::post_once;

/// The domains of the services. Teams gives out URLs of Power Automate, which formerly were those of Logic Apps.
const DOMAINS: [(&str, WebhookFormat); 6] = [
    ("discord.com", WebhookFormat::Discord),
    ("discordapp.com", WebhookFormat::Discord),
    ("chat.googleapis.com", WebhookFormat::GoogleChat),
    ("ntfy.sh", WebhookFormat::Ntfy),
    ("api.powerplatform.com", WebhookFormat::Teams),
    ("logic.azure.com", WebhookFormat::Teams),
];

/// With one of these parameters, ntfy makes the message from the fields of the JSON.
const NTFY_TEMPLATE_PARAMETERS: [&str; 3] = ["x-template", "template", "tpl"];

/// The flag that keeps Discord from fetching the URLs in a message.
const DISCORD_SUPPRESS_EMBEDS: u32 = 1 << 2;

/// Posts the notice once. The error is safe to log.
pub(super) async fn post(notice: &Notice, settings: &Alerts) -> Result<(), String> {
    let url = settings.webhook_url.as_ref().and_then(|url| Url::parse(url.expose_secret()).ok());
    let url = url.ok_or("alerts.webhook_url is not set")?;
    let format = settings.webhook_format.unwrap_or_else(|| format_of(&url));
    let url = if format == WebhookFormat::Discord { discord_url(url) } else { url };
    let content_type = if format == WebhookFormat::Ntfy { "text/plain; charset=utf-8" } else { "application/json" };
    let body = body(notice, &Installation::from_settings(settings), format);
    post_once(&url, content_type, body).await.map_err(|error| clean(&error))
}

fn format_of(url: &Url) -> WebhookFormat {
    let host = format!(".{}", url.host_str().unwrap_or_default().trim_end_matches('.'));
    let service = DOMAINS.iter().find(|(domain, _)| host.ends_with(&format!(".{domain}")));
    let has_template = url.query_pairs().any(|(name, _)| NTFY_TEMPLATE_PARAMETERS.contains(&&*name));
    match service {
        Some((_, WebhookFormat::Ntfy)) if has_template => WebhookFormat::Json,
        Some((_, format)) => *format,
        None => WebhookFormat::Json,
    }
}

/// Selects Discord's own format instead of Slack's. Without `wait`, Discord reports no error for a message that it
/// does not save (its documentation, "Execute Webhook").
fn discord_url(mut url: Url) -> Url {
    let path = url.path().trim_end_matches('/').trim_end_matches("/slack").to_owned();
    url.set_path(&path);
    if !url.query_pairs().any(|(name, _)| name == "wait") {
        url.query_pairs_mut().append_pair("wait", "true");
    }
    url
}

fn body(notice: &Notice, installation: &Installation, format: WebhookFormat) -> String {
    let text = || chat::text(notice, installation, format);
    let json = match format {
        WebhookFormat::Ntfy => return text(),
        WebhookFormat::Json => chat::payload(notice, installation),
        WebhookFormat::Discord => {
            json!({ "content": text(), "allowed_mentions": { "parse": [] }, "flags": DISCORD_SUPPRESS_EMBEDS })
        }
        // Google Chat refuses fields that it does not know.
        WebhookFormat::GoogleChat => json!({ "text": text() }),
        // Other workflows have the same hosts as those of Teams, and read the fields of the JSON.
        WebhookFormat::Teams => {
            let mut json = chat::payload(notice, installation);
            json["type"] = json!("message");
            json["attachments"] = json!([teams_attachment(&text(), installation)]);
            json
        }
    };
    json.to_string()
}

/// A workflow of Teams posts only Adaptive Cards. Each line is a `TextRun`, which has no Markdown, unlike `TextBlock`.
fn teams_attachment(text: &str, installation: &Installation) -> Value {
    let mut blocks = Vec::new();
    for paragraph in text.split("\n\n") {
        for (index, line) in paragraph.lines().enumerate() {
            let spacing = if index == 0 { "medium" } else { "none" };
            let run = json!({ "type": "TextRun", "text": line });
            blocks.push(json!({ "type": "RichTextBlock", "spacing": spacing, "inlines": [run] }));
        }
    }
    let button = |url: &String| json!({ "type": "Action.OpenUrl", "title": "Open the console", "url": url });
    let actions: Vec<Value> = installation.console_url.iter().map(button).collect();
    let card = json!({
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.2",
        "body": blocks,
        "actions": actions,
    });
    json!({ "contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": null, "content": card })
}

#[cfg(test)]
mod tests {
    use postrider_monitoring::problem::{Problem, ProblemCode, Severity};

    use super::{WebhookFormat::*, *};

    fn installation() -> Installation {
        Installation { name: "mail-1".to_owned(), console_url: Some("https://mail.example.com/?a&b".to_owned()) }
    }

    fn notice(text: &str, count: usize) -> Notice {
        let problem = Problem::new(ProblemCode::ManyBounces, Severity::Warning, "It fails", "Run `postrider list`.");
        Notice { begun: vec![Problem { detail: text.to_owned(), ..problem }; count], ..Notice::default() }
    }

    #[test]
    fn the_host_chooses_the_format() {
        for (url, expected) in [
            ("https://discord.com/api/webhooks/1/a", Discord),
            ("https://canary.DiscordApp.com./api/webhooks/1/a/slack", Discord),
            ("https://chat.googleapis.com/v1/spaces/a/messages?key=b&token=c", GoogleChat),
            ("https://ntfy.sh/topic?priority=high", Ntfy),
            ("https://ntfy.sh/topic?tpl=yes&m={{.text}}", Json),
            ("https://ntfy.sh/topic?x-template=yes&m={{.text}}", Json),
            ("https://a.b.environment.api.powerplatform.com:443/powerautomate/automations/direct/workflows/c", Teams),
            ("https://prod-1.westeurope.logic.azure.com/workflows/a", Teams),
            ("https://hooks.slack.com/services/a", Json),
            ("https://notdiscord.com/discord.com", Json),
            ("https://ntfy.sh.example.com/topic", Json),
            ("http://[::1]/hook", Json),
        ] {
            assert_eq!(format_of(&Url::parse(url).unwrap()), expected, "{url}");
        }
    }

    #[test]
    fn a_workflow_gets_every_field_of_the_json_beside_the_card() {
        let sent = |format| serde_json::from_str::<Value>(&body(&notice("a", 2), &installation(), format)).unwrap();
        let mut teams = sent(Teams);
        let fields = teams.as_object_mut().unwrap();
        assert_eq!(fields.remove("type").unwrap(), "message");
        assert_eq!(fields.remove("attachments").unwrap()[0]["content"]["type"], "AdaptiveCard");
        assert_eq!(teams, sent(Json));
    }

    #[test]
    fn quoted_text_stays_text_in_every_format() {
        let notice = notice("<users/all> <@&1> `*a*` & {{TIME(b)}}", 1);
        for (format, detail, end) in [
            (Discord, "`‹users/all› [address] '*a*' & {{TIME(b)}}`", "\n\nConsole: https://mail.example.com/?a&b"),
            (GoogleChat, "`‹users/all› [address] '*a*' & {{TIME(b)}}`", "/?a&b|Open the console>"),
            (Ntfy, "<users/all> [address] `*a*` & {{TIME(b)}}", "\n\nConsole: https://mail.example.com/?a&b"),
            (Teams, "<users/all> [address] `*a*` & ｛｛TIME(b)}}", ":\npostrider list"),
        ] {
            let text = chat::text(&notice, &installation(), format);
            assert!(text.lines().any(|line| line == detail) && text.ends_with(end), "{format:?}: {text}");
        }
    }

    #[test]
    fn no_notice_is_longer_than_the_test_and_the_first_command_is_kept_whole() {
        for (format, max_bytes) in [(Json, 4_000), (Discord, 2_000), (GoogleChat, 4_000), (Ntfy, 4_000), (Teams, 4_000)]
        {
            assert_eq!(chat::text(&Notice::test(), &installation(), format).len(), max_bytes);
            for detail in ["😀".repeat(900), "< ".repeat(900), "\"".repeat(900), "a".to_owned()] {
                for count in [1, 2, 200] {
                    let text = chat::text(&notice(&detail, count), &installation(), format);
                    assert!(
                        text.len() <= max_bytes && text.lines().any(|line| line.trim_matches('`') == "postrider list"),
                        "{format:?}: {text}"
                    );
                    assert_eq!(text.contains(" more: run "), count == 200, "{format:?}: {text}");
                    assert!(teams_attachment(&text, &installation()).to_string().len() < 28_000);
                }
            }
        }
    }
}
