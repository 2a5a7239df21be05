// Reads MIME from standard input with postal-mime, and prints it in the form of the type Email of send.js.
"use strict";

const { default: PostalMime } = require("postal-mime");

/** @param {string | undefined} text */
const withLineFeeds = (text) => text?.replaceAll("\r\n", "\n").replace(/\n+$/, "\n");

async function main() {
  const email = await PostalMime.parse(require("node:fs").readFileSync(0), { attachmentEncoding: "base64" });
  const { messageId, from, to = [], cc = [], bcc = [], replyTo = [], subject } = email;
  const files = email.attachments.map((file) => ({
    name: file.filename,
    type: file.mimeType,
    cid: file.contentId?.slice(1, -1) ?? null,
    content: file.content,
  }));
  const custom = email.headers.filter(({ key }) => key.startsWith("x-"));
  const headers = Object.fromEntries(custom.map(({ originalKey, value }) => [originalKey, value]));
  const [text, html] = [email.text, email.html].map(withLineFeeds);
  console.log(JSON.stringify({ messageId, from, to, cc, bcc, replyTo, subject, text, html, files, headers }));
}

main();
