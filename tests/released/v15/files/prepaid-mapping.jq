def request: {body: {subject, headers, from, to, cc, bcc, reply_to, text, html, attachments}};
def response: if .body.credits == 0 then {error: {class: "quota_used_up", code: "no_credits"}} else {id: .body.id} end;
def check: {path: "/credits"};
