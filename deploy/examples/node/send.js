// Sends the email of an invoice through Postrider, and follows it: node send.js INVOICE[:REVISION] RECIPIENT [PDF]
//
// Reads POSTRIDER_ADDRESS, POSTRIDER_CA_FILE and POSTRIDER_API_KEY.
import { readFileSync } from "node:fs";
import { Mailer } from "./mailer.js";

const [invoice, recipient, file] = process.argv.slice(2);
try {
  if (!recipient) throw new Error("usage: node send.js INVOICE[:REVISION] RECIPIENT [PDF]");
  const [number, revision] = invoice.split(":");
  const pdf = file ? readFileSync(file) : undefined;
  const mailer = new Mailer();
  const messageId = await mailer.sendInvoice({ number, revision, recipient, pdf });
  console.log(messageId);
  const result = await mailer.follow(messageId);
  console.log(result);
  if (result !== "EMAIL_RESULT_SENT" && result !== "EMAIL_RESULT_DELIVERED") process.exitCode = 1;
} catch (error) {
  console.error(String(error));
  process.exitCode = 1;
}
