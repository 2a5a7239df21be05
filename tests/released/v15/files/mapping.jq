def request: {body: {subject, headers, from, to, cc, bcc, reply_to, text, html, attachments, tracking: (.sensitive | not)}};
def response: if .body.id then {id: .body.id} else {error: {code: .body.error.code}} end;
