// Sends the email of an invoice through Postrider: node send.js INVOICE RECIPIENT [PDF]
//
// Reads POSTRIDER_ADDRESS, POSTRIDER_CA_FILE and POSTRIDER_API_KEY.
import { readFileSync } from "node:fs";
import { Mailer } from "./mailer.js";

const [number, recipient, file] = process.argv.slice(2);
try {
  if (!recipient) throw new Error("usage: node send.js INVOICE RECIPIENT [PDF]");
  console.log(await new Mailer().sendInvoice({ number, recipient, pdf: file ? readFileSync(file) : undefined }));
} catch (error) {
  console.error(String(error));
  process.exitCode = 1;
}
