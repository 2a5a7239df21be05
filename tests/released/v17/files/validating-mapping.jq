# The simulated account has only its credits to change. More than 100 stand for a second validated sender.
def senders: ["shop@example.com"] + if .body.credits > 100 then ["news@example.com"] else [] end;
def request: {body: {subject, headers, from, to, cc, bcc, reply_to, text, html, attachments}};
def response: if .body.credits then {status: "accepted", senders: senders} else {id: .body.id} end;
def check: {path: "/credits"};
