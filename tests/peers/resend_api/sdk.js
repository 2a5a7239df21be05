// An application on Resend's SDK for Node.js. The SDK reads RESEND_BASE_URL and RESEND_API_KEY.
"use strict";

const assert = require("node:assert/strict");
const { Button } = require("@react-email/button");
const { Html } = require("@react-email/html");
const { createElement } = require("react");
const { Resend } = require("resend");

assert.match(process.env.RESEND_BASE_URL ?? "", /^http:\/\/127\.0\.0\.1:/);
const resend = new Resend();

/** @param {{number: string}} props */
function Invoice({ number }) {
  const button = createElement(Button, { href: "https://example.com/pay" }, `Pay invoice ${number}`);
  return createElement(Html, null, button, createElement("img", { src: "cid:logo" }));
}

/** @param {{data: any, error: unknown}} answer */
function ok({ data, error }) {
  assert.equal(error, null);
  return data;
}

/** @param {string} to */
function note(to) {
  return { from: "shop@example.com", to, subject: "Note", text: "Hello" };
}

async function main() {
  const invoice = {
    from: '"Müller, Shop" <shop@example.com>',
    to: ["ada@example.org"],
    replyTo: "help@example.com",
    subject: "Your invoice",
    react: createElement(Invoice, { number: "4711" }),
    tags: [{ name: "order", value: "4711" }],
    attachments: [
      { filename: "invoice.pdf", content: Buffer.concat([Buffer.from("%PDF-1.7\n"), Buffer.alloc(200_000, 0xfb)]) },
      { filename: "logo.gif", content: Buffer.from("GIF89a\x01\0\x01\0").toString("base64"), contentId: "logo" },
    ],
  };
  const key = { idempotencyKey: "invoice-4711" };
  const { id } = ok(await resend.emails.send(invoice, key));
  assert.equal(ok(await resend.emails.send(invoice, key)).id, id);
  assert.equal((await resend.emails.send(note("ada@example.org"), key)).error.name, "invalid_idempotent_request");

  const notes = [note("bob@example.org"), note("cy@example.org")];
  const batch = ok(await resend.batch.send(notes, { idempotencyKey: "notes" }));
  assert.equal(batch.data.length, 2);
  assert.deepEqual(ok(await resend.batch.send(notes, { idempotencyKey: "notes" })), batch);

  const { error } = await resend.batch.send([notes[0], note("nobody")]);
  assert.deepEqual([error.statusCode, error.name], [422, "validation_error"]);
  assert.match(error.message, /^emails\[1\]: .* to\[0\]: /);
  assert.equal(ok(await resend.batch.send([note("nobody")], { batchValidation: "permissive" })).errors[0].index, 0);
  assert.equal((await resend.contacts.create({ email: "ada@example.org" })).error.name, "not_implemented");

  const scheduledAt = new Date(Date.now() + 3_600_000).toISOString();
  const later = ok(await resend.emails.send({ ...notes[0], scheduledAt }));
  ok(await resend.emails.cancel(later.id));
  assert.equal(ok(await resend.emails.get(later.id)).last_event, "canceled");

  while (ok(await resend.emails.get(id)).last_event !== "sent") {
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  assert.deepEqual(ok(await resend.emails.get(id)).tags, invoice.tags);
  assert.match((await resend.emails.cancel(id)).error.message, /was or may have been sent/);
}

main();
