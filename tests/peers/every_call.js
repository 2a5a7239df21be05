// A client on @grpc/grpc-js that makes every call of both services, over TLS and compressed.
// Arguments: ADDRESS CA_FILE KEY
//
// Needs a provider that rejects recipients at bad.example. It makes the same calls as every_call.py.
"use strict";

const assert = require("node:assert/strict");
const fs = require("node:fs");
const path = require("node:path");
const grpc = require("@grpc/grpc-js");
const loader = require("@grpc/proto-loader");
const protobuf = require("protobufjs");
require("./tls_to_ip_address.js");

const [address, caFile, key] = process.argv.slice(2);
const contract = { includeDirs: [path.join(__dirname, "../../proto")], keepCase: true, enums: String, longs: Number };
const files = ["email_service", "operator_service"].map((name) => `postrider/v1/${name}.proto`);
const services = grpc.loadPackageDefinition(loader.loadSync(files, { ...contract, defaults: true })).postrider.v1;
const details = protobuf.loadSync(path.join(__dirname, "error_details.proto"));

/** The calls of a service, each with the key and a deadline: unary ones as promises, streams as what came. */
function calls(Service, metadata) {
  const client = new Service(address.replace("http://", ""), grpc.credentials.createSsl(fs.readFileSync(caFile)), {
    "grpc.default_compression_algorithm": grpc.compressionAlgorithms.gzip,
  });
  const left = new Set(Object.keys(Service.service));
  const options = () => ({ deadline: Date.now() + 30_000 });
  const made = { left, close: () => client.close() };
  for (const [name, { responseStream }] of Object.entries(Service.service)) {
    made[name] = (request) => {
      left.delete(name);
      if (responseStream) return client[name](request, metadata, options()).toArray();
      return new Promise((resolve, reject) => {
        client[name](request, metadata, options(), (error, answer) => (error ? reject(error) : resolve(answer)));
      });
    };
  }
  return made;
}

/** What a client reads of a refusal: the code, the reason, the fields. */
async function refusal(call) {
  const error = await call.then(() => assert.fail("it was not refused"), (error) => error);
  const [bytes] = error.metadata.get("grpc-status-details-bin");
  const found = { code: grpc.status[error.code], fields: [] };
  for (const { type_url, value } of details.lookupType("google.rpc.Status").decode(bytes).details) {
    const detail = details.lookup(type_url.split("/").pop())?.decode(value) ?? {};
    if (detail.reason) found.reason = detail.reason;
    if (detail.fieldViolations) found.fields = detail.fieldViolations.map((violation) => violation.field);
  }
  return found;
}

function request(recipient, more) {
  const from = { address: "billing@shop.example" };
  return { email: { from, to: [{ address: recipient }], subject: "Счёт", text: "Во вложении." }, ...more };
}

/** An id of no message. */
function another(messageId) {
  return messageId.slice(0, -1) + (messageId.endsWith("0") ? "1" : "0");
}

async function lastStatus(emails, messageId) {
  const changes = await emails.WatchStatus({ message_id: messageId, until_failed: true });
  return changes.at(-1).message.status;
}

async function sendAndAsk(emails) {
  const { message_id: sent } = await emails.SendEmail(request("anna@example.com"));
  assert.equal(await lastStatus(emails, sent), "STATUS_SUCCESS_SENT");
  const told = await emails.GetStatus({ message_id: sent });
  assert.deepEqual(told.events.map((event) => event.provider), ["gateway"]);

  const tomorrow = { seconds: Math.floor(Date.now() / 1000) + 86_400 };
  const requests = [request("anna@example.com", { send_at: tomorrow }), request("nobody"), request("anna@bad.example")];
  const { results } = await emails.SendEmailBatch({ requests });
  assert.deepEqual(results[1].error.field_violations.map((violation) => violation.field), ["email.to[0].address"]);
  const [waiting, failed] = [results[0].response.message_id, results[2].response.message_id];
  assert.equal(await lastStatus(emails, failed), "STATUS_FAILED_NOT_RETRYABLE");

  const asked = await emails.BatchGetStatus({ message_ids: [waiting, another(sent), sent] });
  assert.deepEqual(asked.messages.map((message) => message.message_id), [waiting, sent]);
  assert.deepEqual(asked.not_found, [another(sent)]);
  return { sent, waiting, failed };
}

async function operate(operators, { sent, waiting, failed }) {
  const page = await operators.ListMessages({ page_size: 2 });
  const rest = await operators.ListMessages({ page_size: 2, page_token: page.next_page_token });
  const listed = [...page.messages, ...rest.messages].map((message) => message.message_id);
  assert.deepEqual(listed.sort(), [sent, waiting, failed].sort());
  const whole = await operators.GetMessage({ message_id: sent });
  assert.deepEqual([whole.client, whole.request.email.subject], ["shop", "Счёт"]);
  const { counts } = await operators.GetOverview({});
  assert.equal(counts.find((row) => row.status === "STATUS_SUCCESS_SENT").count, 1);

  const planned = await operators.ResendMessage({ message_id: sent, to: "a@example.com", extra: true, dry_run: true });
  assert.deepEqual(planned.recipients, ["a@example.com"]);
  assert.equal((await operators.ResendMessages({ filter: { client: "shop" }, dry_run: true })).other_skipped, 2);

  const selection = { ids: { message_ids: [sent, waiting, failed] } };
  assert.equal((await operators.RetryMessages({ selection })).count, 1);
  assert.equal((await operators.CancelMessages({ selection, dry_run: true })).count, 2);

  const drained = await operators.SetProviderMode({ provider: "gateway", mode: "PROVIDER_MODE_DRAIN" });
  assert.equal(drained.provider.mode, "PROVIDER_MODE_DRAIN");
  const { providers } = await operators.ListProviders({});
  assert.deepEqual(providers.map(({ name, mode }) => [name, mode]), [["gateway", "PROVIDER_MODE_DRAIN"]]);
  const [test] = (await operators.TestProvider({ provider: "gateway" })).tests;
  assert.deepEqual([test.provider, test.steps[0].result], ["gateway", "TEST_STEP_RESULT_PASSED"]);
  const full = { provider: "gateway", from: "shop@example.com", to: "ops@example.org", full: true };
  const [{ full_email_id: message_id }] = (await operators.TestProvider(full)).tests;
  assert.equal((await operators.GetTestDelivery({ message_id })).step.name, "delivery");
  const lane = { chain: "default", priority: "PRIORITY_BULK", client: "shop", paused: true };
  assert.equal((await operators.SetLaneMode(lane)).paused, true);
  const { lanes } = await operators.ListLanes({});
  const bulk = lanes.filter(({ priority }) => priority === "PRIORITY_BULK");
  assert.deepEqual(bulk.map(({ client, paused }) => [client, paused]), [["shop", true]]);
  const paused = (await operators.ListProblems({})).problems.find(({ code }) => code === "LANE_PAUSED");
  assert.equal(paused.subject.client, "shop");
}

async function suppress(operators) {
  const address = "gone@example.com";
  assert.equal((await operators.AddSuppression({ address })).added, true);
  const { csv } = await operators.ExportSuppressions({});
  assert.equal((await operators.RemoveSuppression({ address })).removed, 1);
  assert.equal((await operators.ImportSuppressions({ csv })).added, 1);
  const { suppressions } = await operators.ListSuppressions({});
  assert.deepEqual(suppressions.map((entry) => [entry.address, entry.reason]), [[address, "SUPPRESSION_REASON_MANUAL"]]);
  assert.equal((await operators.RemoveSuppressions({ addresses: [address] })).removed, 1);
}

async function main() {
  const metadata = new grpc.Metadata();
  metadata.set("authorization", `Bearer ${key}`);
  const emails = calls(services.EmailService, metadata);
  const operators = calls(services.OperatorService, metadata);
  const stranger = calls(services.EmailService, new grpc.Metadata());

  const messages = await sendAndAsk(emails);
  await operate(operators, messages);
  assert.equal((await emails.CancelEmail({ message_id: messages.waiting })).status, "STATUS_CANCELED");
  const [start] = await emails.StreamEvents({ until_caught_up: true });
  assert.deepEqual(await emails.StreamEvents({ cursor: start.cursor, until_caught_up: true }), [start]);
  assert.deepEqual((await operators.ListRefusedEmails({ search: "no such email" })).emails, []);
  assert.match((await operators.ExportMessages({})).csv.toString(), /time_utc,sender/);
  const { report } = (await operators.GetReport({ group_by: ["client"] })).at(-1);
  assert.deepEqual(report.rows.map((row) => row.groups), [["shop"]]);
  assert.equal((await operators.MarkRefusedEmailsSeen({ client: "nobody" })).count, 0);
  assert.deepEqual((await operators.ListFailedWebhooks({})).webhooks, []);
  assert.equal((await operators.RetryWebhooks({ client: "shop" })).count, 0);
  assert.equal((await operators.ConfirmMessages({ selection: { filter: { tag: "x" } }, dry_run: true })).count, 0);
  assert.equal((await operators.ReleaseRestoredMessages({})).count, 0);

  const refused = (code, reason, fields = []) => ({ code, reason, fields });
  assert.deepEqual(await refusal(emails.SendEmail(request("nobody"))),
    refused("INVALID_ARGUMENT", "INVALID_REQUEST", ["email.to[0].address"]));
  assert.deepEqual(await refusal(emails.WatchStatus({ message_id: another(messages.sent) })),
    refused("NOT_FOUND", "MESSAGE_NOT_FOUND"));
  assert.deepEqual(await refusal(operators.TestAlerts({})), refused("INVALID_ARGUMENT", "INVALID_REQUEST", ["alerts"]));
  assert.equal((await operators.EraseMessages({ address: "anna@example.com" })).count, 2);
  await suppress(operators);
  assert.deepEqual(await refusal(stranger.SendEmail(request("anna@example.com"))),
    refused("UNAUTHENTICATED", "CREDENTIALS_MISSING"));
  assert.deepEqual([...emails.left, ...operators.left], []);
  for (const client of [emails, operators, stranger]) client.close();
}

main();
