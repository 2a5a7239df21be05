// Runs `postrider dev` for tests, and reads its inbox. The program must be on the PATH. If its settings have clients,
// set POSTRIDER_API_KEY.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const API_KEY = process.env.POSTRIDER_API_KEY;

/** @typedef {{ number: number, id: string, provider: string, recipients: string[], subject: string }} Entry */

/** Starts it on free ports, and returns when it is ready. */
export async function startPostrider() {
  const ports = ["--listen", "--submission", "--inbox", "--web"].flatMap((option) => [option, "127.0.0.1:0"]);
  const child = spawn("postrider", ["dev", ...ports], { stdio: ["ignore", "pipe", "inherit"] });
  await once(child, "spawn");
  const exited = once(child, "exit");
  /** @type {Record<string, string>} */
  const printed = {};
  for await (const line of createInterface(child.stdout)) {
    const [name, address] = line.trim().split(/ +/);
    printed[name] = address;
    if (name === "inbox") break;
  }
  if (!printed.inbox) throw new Error("Postrider did not start");
  child.stdout.resume();

  const address = `http://${printed.gRPC}`;
  /** @type {(recipient?: string) => string} */
  const inboxUrl = (recipient) =>
    `${printed.inbox}inbox${recipient === undefined ? "" : `?${new URLSearchParams({ recipient })}`}`;
  return {
    address,
    smtpUrl: `smtp://${printed.SMTP}`,

    /**
     * Waits for an email to this recipient.
     * @type {(recipient: string, matches?: (entry: Entry) => boolean) => Promise<Entry>}
     */
    find: (recipient, matches = () => true) => eventually(async () => (await json(inboxUrl(recipient))).find(matches)),

    /** Removes the emails to this recipient, or all. @type {(recipient?: string) => Promise<{ deleted: number }>} */
    empty: (recipient) => json(inboxUrl(recipient), { method: "DELETE" }),

    /** The content of an email that the provider `primary` got. @type {(entry: Entry) => Promise<any>} */
    read: (entry) => json(`${printed.inbox}inbox/${entry.number}`),

    /** The response of GetStatus. @type {(messageId: string) => Promise<any>} */
    status: (messageId) =>
      json(`${address}/postrider.v1.EmailService/GetStatus`, {
        method: "POST",
        headers: { "content-type": "application/json", ...(API_KEY && { authorization: `Bearer ${API_KEY}` }) },
        body: JSON.stringify({ messageId }),
      }),

    /** @type {(provider: string, fault: string) => Promise<string>} */
    setFault: (provider, fault) => text(`${printed.inbox}faults/${provider}/${fault}`, { method: "POST" }),

    async stop() {
      child.kill("SIGTERM");
      await exited;
    },
  };
}

/**
 * Polls until `read` gives a value, for at most a minute.
 * @template T
 * @param {() => Promise<T | undefined>} read
 * @returns {Promise<T>}
 */
export async function eventually(read) {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; await sleep(50)) {
    const value = await read();
    if (value) return value;
  }
  throw new Error(`no result within a minute: ${read}`);
}

/** @param {string} url @param {RequestInit} [options] */
async function text(url, options) {
  const response = await fetch(url, options);
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
  return response.text();
}

/** @param {string} url @param {RequestInit} [options] */
async function json(url, options) {
  return JSON.parse(await text(url, options));
}
