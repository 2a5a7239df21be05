// Makes every unary call that succeeds without further settings, and checks the answers.
//
// `call(name, request)` takes and returns the JSON form. The service needs a provider that rejects recipients at
// bad.example.
"use strict";

const assert = require("node:assert/strict");
const { setTimeout: sleep } = require("node:timers/promises");

const content = Buffer.concat([Buffer.from("%PDF-1.7\n"), Buffer.alloc(200_000, 0xfb)]).toString("base64");

function request(recipient, more) {
  const email = { from: { address: "billing@shop.example" }, to: [{ address: recipient }], subject: "Счёт" };
  const attachments = [{ filename: "a.pdf", content }];
  return { email: { ...email, text: "Во вложении.", attachments, metadata: { order: "4711" } }, ...more };
}

/** An id of no message. */
function another(messageId) {
  return messageId.slice(0, -1) + (messageId.endsWith("0") ? "1" : "0");
}

async function waitFor(call, messageId, status) {
  for (let tries = 0; tries < 3000; tries++) {
    const told = await call("GetStatus", { messageId });
    if (told.status === status) return told;
    await sleep(20);
  }
  assert.fail(`no ${status}`);
}

async function sendAndAsk(call) {
  const { messageId: sent } = await call("SendEmail", request("anna@example.com", { priority: "PRIORITY_HIGH" }));
  const told = await waitFor(call, sent, "STATUS_SUCCESS_SENT");
  assert.deepEqual(told.events.map((event) => event.provider), ["gateway"]);

  const sendAt = new Date(Date.now() + 86_400_000).toISOString();
  const requests = [request("anna@example.com", { sendAt }), request("nobody"), request("anna@bad.example")];
  const { results } = await call("SendEmailBatch", { requests });
  assert.deepEqual(results[1].error.fieldViolations.map((violation) => violation.field), ["email.to[0].address"]);
  const [waiting, failed] = [results[0].response.messageId, results[2].response.messageId];
  await waitFor(call, failed, "STATUS_FAILED_NOT_RETRYABLE");

  const asked = await call("BatchGetStatus", { messageIds: [waiting, another(sent), sent] });
  assert.deepEqual(asked.messages.map((message) => message.messageId), [waiting, sent]);
  assert.equal(Date.parse(asked.messages[0].nextAttemptAt), Date.parse(sendAt));
  assert.deepEqual(asked.notFound, [another(sent)]);
  return { sent, waiting, failed };
}

async function manageMessages(call, { sent, waiting, failed }) {
  const filter = { statuses: ["STATUS_SUCCESS_SENT", "STATUS_NOT_YET_SENT"], acceptedAfter: "2020-01-01T00:00:00Z" };
  const page = await call("ListMessages", { filter, pageSize: 1 });
  const rest = await call("ListMessages", { filter, pageSize: 2, pageToken: page.nextPageToken });
  const listed = [...page.messages, ...rest.messages].map((message) => message.messageId);
  assert.deepEqual(listed.sort(), [sent, waiting].sort());
  const { client, request: { email, priority } } = await call("GetMessage", { messageId: sent });
  assert.deepEqual([client, priority, email.subject, email.metadata], ["shop", "PRIORITY_HIGH", "Счёт", { order: "4711" }]);
  assert.ok(email.attachments[0].content === content);
  const { counts } = await call("GetOverview", {});
  assert.equal(counts.find((row) => row.status === "STATUS_SUCCESS_SENT").count, "1");

  const planned = await call("ResendMessage", { messageId: sent, to: "a@example.com", extra: true, dryRun: true });
  assert.deepEqual(planned.recipients, ["a@example.com"]);
  const counted = await call("ResendMessages", { filter: { statuses: ["STATUS_FAILED_NOT_RETRYABLE"] }, dryRun: true });
  assert.equal(counted.otherSkipped, "1");

  const selection = { ids: { messageIds: [sent, failed] } };
  assert.equal((await call("RetryMessages", { selection })).count, "1");
  assert.equal((await call("CancelMessages", { selection, dryRun: true })).count, "1");
  assert.equal((await call("CancelEmail", { messageId: waiting })).status, "STATUS_CANCELED");
  assert.equal((await call("EraseMessages", { address: "anna@example.com" })).count, "2");
}

async function manageProviders(call) {
  const drained = await call("SetProviderMode", { provider: "gateway", mode: "PROVIDER_MODE_DRAIN" });
  assert.equal(drained.provider.mode, "PROVIDER_MODE_DRAIN");
  const { providers } = await call("ListProviders", {});
  assert.deepEqual(providers.map(({ name, mode }) => [name, mode]), [["gateway", "PROVIDER_MODE_DRAIN"]]);
  const [test] = (await call("TestProvider", { provider: "gateway" })).tests;
  assert.deepEqual([test.provider, test.steps[0].result], ["gateway", "TEST_STEP_RESULT_PASSED"]);
  const full = { provider: "gateway", from: "shop@example.com", to: "ops@example.org", full: true };
  const [{ fullEmailId }] = (await call("TestProvider", full)).tests;
  assert.equal((await call("GetTestDelivery", { messageId: fullEmailId })).step.name, "delivery");
  const lane = { chain: "default", priority: "PRIORITY_BULK", client: "shop", paused: true };
  assert.equal((await call("SetLaneMode", lane)).paused, true);
  const bulk = (await call("ListLanes", {})).lanes.filter(({ priority }) => priority === "PRIORITY_BULK");
  assert.deepEqual(bulk.map(({ client, paused }) => [client, paused]), [["shop", true]]);
  const paused = (await call("ListProblems", {})).problems.find(({ code }) => code === "LANE_PAUSED");
  assert.equal(paused.subject.client, "shop");
  assert.deepEqual((await call("ListRefusedEmails", { search: "no such email" })).emails, []);
  assert.match(atob((await call("ExportMessages", {})).csv), /time_utc,sender/);
  assert.equal((await call("MarkRefusedEmailsSeen", { client: "nobody" })).count, "0");
  assert.deepEqual((await call("ListFailedWebhooks", {})).webhooks, []);
  assert.equal((await call("RetryWebhooks", { client: "shop" })).count, "0");
  assert.equal((await call("ConfirmMessages", { selection: { filter: { tag: "x" } }, dryRun: true })).count, "0");
  assert.equal((await call("ReleaseRestoredMessages", {})).count, "0");
}

async function suppress(call) {
  const address = "gone@example.com";
  assert.equal((await call("AddSuppression", { address })).added, true);
  const { csv } = await call("ExportSuppressions", {});
  assert.equal((await call("RemoveSuppression", { address })).removed, "1");
  assert.equal((await call("ImportSuppressions", { csv })).added, "1");
  const { suppressions } = await call("ListSuppressions", {});
  assert.deepEqual(suppressions.map((entry) => [entry.address, entry.reason]), [[address, "SUPPRESSION_REASON_MANUAL"]]);
  assert.equal((await call("RemoveSuppressions", { addresses: [address] })).removed, "1");
}

/** Returns the IDs of the messages that it has made. */
async function makeCalls(call) {
  const messages = await sendAndAsk(call);
  await manageMessages(call, messages);
  await manageProviders(call);
  await suppress(call);
  return messages;
}

module.exports = { another, makeCalls, request };
