def request: {body: {subject, headers, from, to, cc, bcc, reply_to, text, html, attachments}};
def response: if .body.credits then {status: "accepted", senders: ["shop@example.com"]} else {id: .body.id} end;
def check: {path: "/credits"};
