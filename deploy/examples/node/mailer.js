// Sends the email of an invoice through Postrider. Needs the files that `postrider proto proto` writes.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";

const path = (/** @type {string} */ name) => fileURLToPath(new URL(name, import.meta.url));
const files = ["postrider/v1/email_service.proto", path("error-details.proto")];
const contract = /** @type {any} */ (loadSync(files, { includeDirs: [path("proto")], enums: String, defaults: true }));
const { EmailService } = /** @type {any} */ (grpc.loadPackageDefinition(contract)).postrider.v1;

const CHANNEL_OPTIONS = {
  "grpc.service_config": readFileSync(path("proto/service-config.json"), "utf8"),
  // A larger request is not retried. The defaults are 1 MiB, and 16 MiB for all calls together.
  "grpc.per_rpc_retry_buffer_size": 40 << 20,
  "grpc.retry_buffer_size": 256 << 20,
  // By default, the delay between attempts to connect grows to two minutes.
  "grpc.max_reconnect_backoff_ms": 2000,
  // Without pings, calls keep using the connection to a machine that has vanished.
  "grpc.keepalive_time_ms": 30_000,
};
// It covers the wait for a connection, and all attempts.
const TIMEOUT_MS = 20_000;
// An email can be pending for hours while its providers are down.
const POLL_FOR_MS = 300_000;
const MAX_POLL_DELAY_MS = 30_000;
const RETRYABLE_CODES = [grpc.status.UNAVAILABLE, grpc.status.DEADLINE_EXCEEDED, grpc.status.RESOURCE_EXHAUSTED];

/** One mailer serves the whole application. It reconnects and retries by itself. */
export class Mailer {
  #client;
  // grpc-js ignores `waitForReady` in the service config, and reads it here.
  #metadata = new grpc.Metadata({ waitForReady: true });

  /** @param {Record<string, string | undefined>} environment */
  constructor({ POSTRIDER_ADDRESS, POSTRIDER_CA_FILE, POSTRIDER_API_KEY } = process.env) {
    const address = POSTRIDER_ADDRESS || "http://127.0.0.1:50051";
    let credentials;
    if (address.startsWith("https://")) {
      credentials = grpc.credentials.createSsl(POSTRIDER_CA_FILE ? readFileSync(POSTRIDER_CA_FILE) : null);
    } else if (address.startsWith("http://")) {
      credentials = grpc.credentials.createInsecure();
    } else {
      throw new Error("POSTRIDER_ADDRESS must begin with https:// or http://");
    }
    this.#client = new EmailService(new URL(address).host, credentials, CHANNEL_OPTIONS);
    if (POSTRIDER_API_KEY) this.#metadata.set("authorization", `Bearer ${POSTRIDER_API_KEY}`);
  }

  /**
   * @param {{ number: string, revision?: string, recipient: string, pdf?: Buffer, sendAt?: Date }} invoice
   * @returns {Promise<string>} the message ID
   */
  async sendInvoice({ number, revision, recipient, pdf, sendAt }) {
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
    // proto-loader would send a Date as an empty time, which Postrider refuses.
    const time = sendAt && { seconds: Math.floor(sendAt.getTime() / 1000) };
    // No address in the key: erasing the person would delete such a key, and a retry would mail them again.
    // To send an invoice to a corrected address, raise its revision.
    return this.#send({ idempotencyKey: `invoice-${number}:${revision || 1}`, email, sendAt: time });
  }

  /**
   * Polls until the message is not pending, or POLL_FOR_MS have passed. A pending email can still be sent.
   * It keeps polling during an outage of Postrider, and throws the last error if the time runs out.
   * @param {string} messageId
   * @returns {Promise<string>} its result, such as EMAIL_RESULT_SENT
   */
  async follow(messageId) {
    const getStatus = promisify(this.#client.getStatus).bind(this.#client);
    const pollUntil = Date.now() + POLL_FOR_MS;
    for (let delay = 1000; ; delay = Math.min(2 * delay, MAX_POLL_DELAY_MS)) {
      try {
        const { result } = await getStatus({ messageId }, this.#metadata, { deadline: Date.now() + TIMEOUT_MS });
        if (result !== "EMAIL_RESULT_PENDING" || Date.now() >= pollUntil) return result;
      } catch (error) {
        const { code } = /** @type {grpc.ServiceError} */ (error);
        if (!RETRYABLE_CODES.includes(code) || Date.now() >= pollUntil) throw error;
      }
      await sleep(delay);
    }
  }

  /**
   * The idempotency key makes retries safe.
   * @param {{ idempotencyKey: string, email: object, sendAt?: { seconds: number } }} request
   * @returns {Promise<string>} the message ID
   */
  async #send(request) {
    const sendEmail = promisify(this.#client.sendEmail).bind(this.#client);
    try {
      const { messageId } = await sendEmail(request, this.#metadata, { deadline: Date.now() + TIMEOUT_MS });
      return messageId;
    } catch (error) {
      const earlier = earlierMessageId(/** @type {grpc.ServiceError} */ (error));
      if (!earlier) throw error;
      console.warn(`${earlier} was accepted earlier with other content, so this is not sent`);
      return earlier;
    }
  }
}

/**
 * The message of an earlier call with the same key, for example with a PDF that was rendered at another time.
 * @param {grpc.ServiceError} error
 * @returns {string | undefined}
 */
function earlierMessageId({ code, metadata }) {
  if (code !== grpc.status.ALREADY_EXISTS) return undefined;
  for (const status of metadata.get("grpc-status-details-bin")) {
    for (const { type_url, value } of contract["google.rpc.Status"].deserialize(status).details) {
      if (type_url.endsWith("/google.rpc.ResourceInfo")) {
        return contract["google.rpc.ResourceInfo"].deserialize(value).resourceName;
      }
    }
  }
  return undefined;
}
