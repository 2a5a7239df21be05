import { createHmac, timingSafeEqual } from "node:crypto";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

const key = Buffer.from((process.env.WEBHOOK_SECRET ?? "").replace("whsec_", ""), "base64");
if (key.length === 0) throw new Error("WEBHOOK_SECRET is empty");
const ADDRESS = process.env.POSTRIDER_ADDRESS || "http://127.0.0.1:50051";
const API_KEY = process.env.POSTRIDER_API_KEY;
const POLL_FOR_MS = 3_600_000;
const MAX_POLL_DELAY_MS = 60_000;

/** @param {import("node:http").IncomingHttpHeaders} headers @param {Buffer} body */
function verify(headers, body) {
  const timestamp = headers["webhook-timestamp"];
  const hmac = createHmac("sha256", key).update(`${headers["webhook-id"]}.${timestamp}.`).update(body);
  const expected = Buffer.from(`v1,${hmac.digest("base64")}`);
  const signatures = String(headers["webhook-signature"]).split(" ").map((text) => Buffer.from(text));
  const isSigned = signatures.some((given) => given.length === expected.length && timingSafeEqual(given, expected));
  return isSigned && Math.abs(Date.now() / 1000 - Number(timestamp)) <= 300;
}

/** An answer that a retry would not change. */
class PermanentError extends Error {}

/**
 * The status of the email that you sent, also if the ID is that of a copy.
 * @param {string} messageId
 * @returns {Promise<{ messageId: string, result: string }>}
 */
async function getStatus(messageId) {
  const response = await fetch(`${ADDRESS}/postrider.v1.EmailService/GetStatus`, {
    method: "POST",
    body: JSON.stringify({ messageId }),
    headers: { "Content-Type": "application/json", ...(API_KEY && { Authorization: `Bearer ${API_KEY}` }) },
    signal: AbortSignal.timeout(20_000),
  });
  const body = await response.text();
  if ([429, 502, 503, 504].includes(response.status)) throw new Error(`HTTP ${response.status}: ${body}`);
  if (!response.ok) throw new PermanentError(`HTTP ${response.status}: ${body}`);
  const status = JSON.parse(body);
  return status.copyOf ? getStatus(status.copyOf) : status;
}

/**
 * Polls while the result is pending or Postrider is unavailable, since no further event may come.
 * @param {string} messageId
 */
async function follow(messageId) {
  const deadline = Date.now() + POLL_FOR_MS;
  for (let delay = 1000; Date.now() < deadline; delay = Math.min(2 * delay, MAX_POLL_DELAY_MS)) {
    try {
      const status = await getStatus(messageId);
      if (status.result !== "EMAIL_RESULT_PENDING") return status;
    } catch (error) {
      if (error instanceof PermanentError) throw error;
    }
    await sleep(delay);
  }
  return getStatus(messageId);
}

/** @param {string} messageId */
async function handle(messageId) {
  try {
    const status = await follow(messageId);
    // Act on the result here: store it, and tell somebody if it is NOT_ARRIVED, UNKNOWN or still PENDING.
    console.log(status.messageId, status.result);
  } catch (error) {
    console.error(`no result for ${messageId}: ${error}`);
  }
}

const server = createServer(async (request, response) => {
  const body = await request.toArray().then(Buffer.concat, () => null);
  if (!body || !verify(request.headers, body)) return response.writeHead(401).end();
  const { type, data } = JSON.parse(body.toString());
  console.log(type, data.message_id, JSON.stringify(data.metadata));
  // The answer must not wait for the result. A restart loses this task: in your application, store a job here.
  void handle(data.message_id);
  response.writeHead(204).end();
});
server.listen(Number(process.env.PORT ?? 3000), "127.0.0.1", () => console.log(JSON.stringify(server.address())));
