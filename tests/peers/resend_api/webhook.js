// Verifies each request on standard input with Resend's SDK, and prints what a handler would read.

const { readFileSync } = require("node:fs");
const { Resend } = require("resend");

const resend = new Resend("re_any");
for (const { headers, body } of JSON.parse(readFileSync(0, "utf8"))) {
  const { type, data } = resend.webhooks.verify({
    payload: body,
    headers: { id: headers["svix-id"], timestamp: headers["svix-timestamp"], signature: headers["svix-signature"] },
    webhookSecret: process.env.WEBHOOK_SECRET,
  });
  console.log(JSON.stringify([type, data.email_id, data.to, data.tags, data.bounce?.type ?? null]));
}
