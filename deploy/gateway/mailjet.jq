# Sends through Mailjet's Send API v3.1, and reads its events.
#
#   [providers.mailjet]
#   kind = "http"
#   url = "https://api.mailjet.com/v3.1/send"
#   mapping_file = "/usr/share/postrider/mappings/mailjet.jq"
#   username = "YOUR_API_KEY"
#   password_file = "/run/secrets/mailjet-secret-key"
#   max_bytes = 15_000_000
#   events.secret_file = "/run/secrets/mailjet-events"
#
# For events, set `events.listen`, and give Mailjet the URL https://mailjet:SECRET@YOUR_HOST/events/mailjet for the
# types sent, bounce, blocked, spam and unsub. Without events, leave out the last setting.
#
# Mailjet takes one Reply-To address and one tag, so it gets the first of each. It sets its own Message-ID, and replaces
# placeholders such as [[var:name]] in a body.
#
# Sources: Mailjet's guide to events (https://github.com/mailjet/api-documentation), the tests of its SDK for Go,
# Anymail's backend for Mailjet, and Symfony's list of the headers that Mailjet refuses.

def without_empty: with_entries(select(.value | . != null and . != "" and . != [] and . != {}));
def mailbox: {Email: .address, Name: .name} | without_empty;
def file:
  {Filename: .filename, ContentType: .content_type, ContentID: .content_id, Base64Content: .content} | without_empty;

# Mailjet refuses an email that has one of these headers.
def is_reserved: test("^(x-mj-.*|x-mailjet-.*|x-mailer|user-agent|list-id|sender|x-feedback-id|x-csa-complaints"
  + "|received|received-spf|delivered-to|authentication-results|dkim-signature|domainkey-status)$"; "i");

def request: {
  body: {Messages: [{
    From: (.from | mailbox),
    To: [.to[] | mailbox],
    Cc: [.cc[] | mailbox],
    Bcc: [.bcc[] | mailbox],
    ReplyTo: (.reply_to[0] | mailbox),
    Subject: .subject,
    TextPart: .text,
    HTMLPart: .html,
    Attachments: [.attachments[] | select(.disposition == "attachment") | file],
    InlinedAttachments: [.attachments[] | select(.disposition == "inline") | file],
    Headers: (.headers | map(select(.name | is_reserved | not)) | group_by(.name | ascii_downcase)
      | map({key: .[0].name, value: (map(.value) | join(", "))}) | from_entries),
    CustomCampaign: .tags[0],
    CustomID: .message_id,
    TrackClicks: (if .sensitive then "disabled" else null end),
    TrackOpens: (if .sensitive then "disabled" else null end)
  } | without_empty]}
};

# The recipients that errors call invalid, by a field such as "Cc[1].Email". Another provider may take an address that
# is not ASCII.
def invalid_recipients($request): [
  .[] | select(.ErrorCode == "mj-0013") | .ErrorMessage as $detail
  | .ErrorRelatedTo[]? | capture("^(?<list>To|Cc|Bcc)\\[(?<index>[0-9]+)\\]")
  | $request[.list | ascii_downcase][.index | tonumber].address | select(test("^[ -~]+$"))
  | {address: ., status: "rejected", code: "mj-0013", detail: $detail}
];

# Many more would exceed the size limit of a response.
def senders_in_check: 100;

# An error is in the result of the message, or it is the whole body.
def response:
  .status as $status | .request as $request | .body | objects | (.Messages[0] // .)
  | if .Status == "success" then {status: "accepted", id: .To[0].MessageID}
    elif $request == null and .Count == 0 then
      {error: {class: "misconfigured", scope: "sender_domain", detail: "the API key has no validated sender"}}
    elif $request == null and .Count != null then
      {status: "accepted", senders: (if .Count < senders_in_check then [.Data[]?.Email] else null end)}
    else
      (.Errors // [select(.ErrorMessage)]) | select(length > 0)
      | {
          error: {code: .[0].ErrorCode, detail: (map(.ErrorMessage) | join(" "))},
          recipients: invalid_recipients($request)
        }
      | if .recipients != [] then .error.class = "recipient_rejected"
        elif .error.code == "send-0008" then .error += {class: "misconfigured", scope: "sender_domain"}
        elif $status == 400 then .error.class = "unfit_here"
        else . end
    end;

# Users report that Mailjet answers "success" for a sender that is not validated, and sends nothing. So the check asks
# for the validated ones. Mailjet lists a whole domain as *@DOMAIN.
def check: {path: "/v3/REST/sender?Status=Active&Limit=\(senders_in_check)"};

def event: {
  id: "\(.MessageID) \(.email) \(.event) \(.time)",
  kind: (
    if .error == "greylisted" and .hard_bounce != true then "DELAYED"
    else {sent: "DELIVERED", bounce: "BOUNCED", blocked: "BOUNCED", spam: "COMPLAINED", unsub: "UNSUBSCRIBED"}[.event]
      // "OTHER" end),
  # Other programs that use the account may set a CustomID of their own.
  message_id: ((.CustomID | strings | select(test("^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$"))) // null),
  # Mailjet's SMTP relay replies with the GUID. Emails that went through the API are found by their CustomID.
  provider_message_id: ((.Message_GUID | strings | select(. != "")) // .MessageID),
  occurred_at: (.time | todate),
  recipient: .email,
  detail: ([.smtp_reply, .comment, .error | strings | select(. != "")][0]),
  permanent: (.hard_bounce == true or .event == "blocked"),
  # Mailjet did not try to send a blocked email, so this says nothing certain about the address.
  bounce_reason: (if .event == "blocked" then "OTHER" else null end)
};

# A post has one event, or an array of them. An item without a type or a time is counted as unreadable.
def events: (if type == "array" then .[] else . end)
  | if type == "object" and (.event | type) == "string" and (.time | type) == "number" then event else {} end;
