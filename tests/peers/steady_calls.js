// Does with grpc-js what steady_calls.py does, and takes the same arguments and input.
"use strict";

const { randomUUID } = require("node:crypto");
const { readFileSync } = require("node:fs");
const { join } = require("node:path");
const { createInterface } = require("node:readline");
const grpc = require("@grpc/grpc-js");
const { loadSync } = require("@grpc/proto-loader");
require("./tls_to_ip_address.js");

const [address, , caFile, key] = process.argv.slice(2);
const folder = join(__dirname, "../../proto");
const contract = loadSync("postrider/v1/email_service.proto", { includeDirs: [folder] });
const { EmailService } = grpc.loadPackageDefinition(contract).postrider.v1;
const emails = new EmailService(address, grpc.credentials.createSsl(readFileSync(caFile)), {
  "grpc.service_config": readFileSync(join(folder, "service-config.json"), "utf8"),
});
const email = {
  from: { address: "billing@shop.example" }, to: [{ address: "ada@example.com" }], subject: "Invoice", text: "Thanks!",
};
const codes = [];

function call() {
  const request = { idempotencyKey: randomUUID(), email };
  const metadata = new grpc.Metadata({ waitForReady: true });
  metadata.set("authorization", `Bearer ${key}`);
  codes.push(new Promise((resolve) => {
    emails.sendEmail(request, metadata, (error) => {
      if (error) console.error("Node:", error.message);
      resolve(grpc.status[error?.code ?? grpc.status.OK]);
    });
  }));
}

function checkHealth() {
  const same = (bytes) => bytes;
  return new Promise((resolve) => {
    emails.makeUnaryRequest("/grpc.health.v1.Health/Check", same, same, Buffer.alloc(0), resolve);
  });
}

async function main() {
  call();
  await Promise.all(codes);
  console.log("ready");
  const steady = setInterval(call, 100);
  for await (const line of createInterface({ input: process.stdin })) {
    if (line === "call") {
      call();
      await checkHealth();
    } else {
      await Promise.all(codes);
    }
    console.log("done");
  }
  clearInterval(steady);
  console.log((await Promise.all(codes)).join(" "));
  emails.close();
}

main();
