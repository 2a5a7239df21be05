import { readFileSync } from "node:fs";

const email = {
  from: { address: "shop@example.com" }, to: [{ address: "ada@example.org" }],
  subject: "Invoice", text: "Thanks!",
  attachments: [{ filename: "invoice.pdf", content: readFileSync("invoice.pdf", "base64") }],
};
const response = await fetch(`${process.env.POSTRIDER_ADDRESS}/postrider.v1.EmailService/SendEmail`, {
  method: "POST",
  body: JSON.stringify({ email }),
  headers: {
    Authorization: `Bearer ${process.env.POSTRIDER_API_KEY}`,
    "Content-Type": "application/json", "Idempotency-Key": "invoice-4713",
  },
});
const answer = await response.json();
if (!response.ok) throw new Error(`${answer.code}: ${answer.message}`);
console.log(answer.messageId);
