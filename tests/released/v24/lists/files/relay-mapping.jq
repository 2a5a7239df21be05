def events: {kind: {arrived: "DELIVERED", returned: "BOUNCED"}[.what], message_id: .email, recipient: .rcpt};
