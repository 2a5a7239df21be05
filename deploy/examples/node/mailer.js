// Sends the email of an invoice through Postrider. Needs the files that `postrider proto proto` writes.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";

const includeDirs = [fileURLToPath(new URL("proto", import.meta.url))];
const contract = loadSync("postrider/v1/email_service.proto", { includeDirs, enums: String, defaults: true });
const { EmailService } = /** @type {any} */ (grpc.loadPackageDefinition(contract)).postrider.v1;

const RETRYABLE = [grpc.status.UNAVAILABLE, grpc.status.DEADLINE_EXCEEDED, grpc.status.RESOURCE_EXHAUSTED];

/** One mailer serves the whole application. It reconnects by itself. */
export class Mailer {
  #client;
  #metadata = new grpc.Metadata();

  /** @param {Record<string, string | undefined>} environment */
  constructor({ POSTRIDER_ADDRESS, POSTRIDER_CA_FILE, POSTRIDER_API_KEY } = process.env) {
    const address = POSTRIDER_ADDRESS || "http://127.0.0.1:50051";
    let credentials;
    if (address.startsWith("https://")) {
      credentials = grpc.credentials.createSsl(POSTRIDER_CA_FILE ? readFileSync(POSTRIDER_CA_FILE) : null);
    } else if (/^http:\/\/(127\.0\.0\.1|localhost):\d+\/?$/.test(address)) {
      credentials = grpc.credentials.createInsecure();
    } else {
      throw new Error("POSTRIDER_ADDRESS must begin with https://, or be http://127.0.0.1:PORT or http://localhost:PORT");
    }
    this.#client = new EmailService(new URL(address).host, credentials);
    if (POSTRIDER_API_KEY) this.#metadata.set("authorization", `Bearer ${POSTRIDER_API_KEY}`);
  }

  /**
   * @param {{ number: string, recipient: string, pdf?: Buffer }} invoice
   * @returns {Promise<string>} the message ID
   */
  async sendInvoice({ number, recipient, pdf }) {
    const link = `https://shop.example/invoices/${encodeURIComponent(number)}`;
    const email = {
      from: { address: "billing@shop.example", name: "Shop" },
      to: [{ address: recipient }],
      subject: `Your invoice ${number}`,
      text: `Pay it at ${link}`,
      html: `<a href="${link}">Pay your invoice</a>`,
      documentType: "INVOICE",
      attachments: pdf ? [{ filename: `${number}.pdf`, content: pdf }] : [],
    };
    const { messageId } = await this.#send({ idempotencyKey: `invoice-${number}`, email });
    return messageId;
  }

  /**
   * Retries the call under its key: it may have been accepted, and is never accepted twice.
   * @param {object} request
   * @returns {Promise<{ messageId: string }>}
   */
  async #send(request) {
    const sendEmail = promisify(this.#client.sendEmail).bind(this.#client);
    for (let delay = 200; ; delay *= 2) {
      try {
        return await sendEmail(request, this.#metadata, { deadline: Date.now() + 5000 });
      } catch (error) {
        const { code } = /** @type {grpc.ServiceError} */ (error);
        if (!RETRYABLE.includes(code) || delay > 5000) throw error;
      }
      await sleep(delay);
    }
  }
}
