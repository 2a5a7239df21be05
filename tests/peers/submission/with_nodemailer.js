// Sends the invoice with Nodemailer. `clients.rs` describes the environment.
const nodemailer = require("nodemailer");

const { PORT, SECURITY, POSTRIDER_API_KEY, SUBJECT, TEXT, HTML } = process.env;
const transport = nodemailer.createTransport({
  host: "127.0.0.1",
  port: Number(PORT),
  secure: SECURITY === "implicit",
  requireTLS: SECURITY === "starttls",
  auth: { user: "shop", pass: POSTRIDER_API_KEY },
});
transport.sendMail({
  from: "Bücher & Co <shop@shop.example>",
  to: "ada@example.com",
  cc: "anna@example.com",
  bcc: "archive@shop.example",
  subject: SUBJECT,
  text: TEXT,
  html: HTML,
  attachments: [{ path: "invoice.pdf" }],
});
