def events: {kind: {arrived: "DELIVERED", dropped: "BOUNCED"}[.what], cause: {dropped: "ACCOUNT"}[.what], message_id: .email, recipient: .rcpt};
