// Sends an email with the official SDK of the provider that the argument names. Standard input has the job as JSON.
"use strict";

/**
 * @typedef {{name: string, address: string}} Mailbox
 * @typedef {{name: string, type: string, cid: string | null, content: string}} File The content is in base64.
 * @typedef {{messageId: string, from: Mailbox, to: Mailbox[], cc: Mailbox[], bcc: Mailbox[], replyTo: Mailbox[],
 *   subject: string, text: string, html: string, files: File[], headers: Record<string, string>}} Email
 * @typedef {{url: string, key: string, id: string, email: Email, tags: string[], mime: string}} Job
 */

/** @param {Mailbox} mailbox */
const asText = ({ name, address }) => (name ? `${JSON.stringify(name)} <${address}>` : address);

/** @param {Mailbox} mailbox */
const asObject = ({ name, address }) => ({ email: address, name: name || undefined });

/** @param {Job} job */
async function postmark({ url, key, id, email, tags }) {
  const { ServerClient, Attachment, Header } = require("postmark");
  /** @param {Mailbox[]} mailboxes */
  const list = (mailboxes) => mailboxes.map(asText).join(", ") || undefined;
  const headers = { ...email.headers, "Message-ID": email.messageId, "X-PM-KeepID": "true" };
  await new ServerClient(key, { useHttps: false, requestHost: new URL(url).host }).sendEmail({
    From: asText(email.from),
    To: list(email.to),
    Cc: list(email.cc),
    Bcc: list(email.bcc),
    ReplyTo: list(email.replyTo),
    Subject: email.subject,
    TextBody: email.text,
    HtmlBody: email.html,
    Headers: Object.entries(headers).map(([name, value]) => new Header(name, value)),
    Tag: tags[0],
    Metadata: { postrider_id: id },
    MessageStream: "outbound",
    Attachments: email.files.map(({ name, content, type, cid }) => new Attachment(name, content, type, cid && `cid:${cid}`)),
  });
}

/** @param {Job} job */
async function sendgrid({ url, key, id, email, tags }) {
  const client = require("@sendgrid/client");
  const mail = require("@sendgrid/mail");
  // Setting the key resets the URL, so the key comes first.
  client.setApiKey(key);
  client.setDefaultRequest("baseUrl", url);
  mail.setClient(client);
  // Only this class translates `contentId` to the API's name. The SDK passes on a plain object unchanged.
  const { Attachment } = require("@sendgrid/helpers").classes;
  const attachments = email.files.map(({ name, content, type, cid }) => {
    const disposition = cid ? "inline" : "attachment";
    return new Attachment({ filename: name, content, type, disposition, contentId: cid ?? undefined }).toJSON();
  });
  await mail.send({
    personalizations: [
      {
        to: email.to.map(asObject),
        cc: email.cc.map(asObject),
        bcc: email.bcc.map(asObject),
        customArgs: { postrider_id: id },
      },
    ],
    from: asObject(email.from),
    replyToList: email.replyTo.map(asObject),
    subject: email.subject,
    text: email.text,
    html: email.html,
    headers: { ...email.headers, "Message-ID": email.messageId },
    categories: tags,
    attachments,
  });
}

/** @param {Job} job */
async function resend({ url, key, id, email, tags }) {
  const { Resend } = require("resend");
  const labels = { postrider_id: id, tag: tags[0], tag_2: tags[1], postrider_copies: "true" };
  const { error } = await new Resend(key, { baseUrl: url }).emails.send(
    {
      from: asText(email.from),
      to: email.to.map(asText),
      cc: email.cc.map(asText),
      bcc: email.bcc.map(asText),
      replyTo: email.replyTo.map(asText),
      subject: email.subject,
      text: email.text,
      html: email.html,
      headers: email.headers,
      tags: Object.entries(labels).map(([name, value]) => ({ name, value })),
      attachments: email.files.map(({ name, content, cid }) => ({ filename: name, content, contentId: cid ?? undefined })),
    },
    { idempotencyKey: id },
  );
  if (error) throw new Error(error.message);
}

/** @param {Job} job */
async function brevo({ url, key, id, email, tags }) {
  const { BrevoClient } = require("@getbrevo/brevo");
  await new BrevoClient({ apiKey: key, baseUrl: `${url}/v3` }).transactionalEmails.sendTransacEmail({
    sender: asObject(email.from),
    to: email.to.map(asObject),
    cc: email.cc.map(asObject),
    bcc: email.bcc.map(asObject),
    replyTo: asObject(email.replyTo[0]),
    subject: email.subject,
    textContent: email.text,
    htmlContent: email.html,
    headers: { ...email.headers, "X-Mailin-custom": `postrider_id:${id}`, idempotencyKey: id },
    tags,
    attachment: email.files.map(({ name, content }) => ({ name, content })),
  });
}

/** @param {Job} job */
async function mailgun({ url, key, id, email, tags, mime }) {
  // For `require`, the package exports the class itself, although its types say `default`.
  const Mailgun = /** @type {typeof import("mailgun.js").default} */ (/** @type {unknown} */ (require("mailgun.js")));
  await new Mailgun(FormData).client({ username: "api", key, url }).messages.create("shop.example", {
    to: [...email.to, ...email.cc, ...email.bcc].map(({ address }) => address),
    "v:postrider_id": id,
    "o:tag": tags,
    message: Buffer.from(mime, "base64"),
  });
}

/** @param {Job} job */
async function graph({ url, key, email, mime }) {
  const { Client } = require("@microsoft/microsoft-graph-client");
  const client = Client.init({ baseUrl: url, authProvider: (done) => done(null, key) });
  await client.api(`/users/${email.from.address}/sendMail`).header("Content-Type", "text/plain").post(mime);
}

/** @type {Record<string, (job: Job) => Promise<void>>} */
const senders = { postmark, sendgrid, resend, brevo, mailgun, graph };
senders[process.argv[2]](JSON.parse(require("node:fs").readFileSync(0, "utf8")));
