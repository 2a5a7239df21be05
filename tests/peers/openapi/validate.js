// Validates proto/openapi.json against the schema of OpenAPI, and its examples against their own schemas.
// Prints the version of OpenAPI.
"use strict";

const assert = require("node:assert/strict");
const { pathToFileURL } = require("node:url");
const Ajv = require("ajv/dist/2020");
const { checkBody, description } = require("./description.js");

/** The requests, responses and webhooks below this node that have an example. */
function withExample(node) {
  if (typeof node !== "object" || node === null) return [];
  return node.content?.["application/json"]?.example ? [node] : Object.values(node).flatMap(withExample);
}

async function main() {
  // `import` does not look in NODE_PATH.
  const { Validator } = await import(pathToFileURL(require.resolve("@seriousme/openapi-schema-validator")));
  const validator = new Validator();
  assert.deepEqual(await validator.validate(description), { valid: true });
  // The schema of OpenAPI 3.1 does not look into JSON Schemas.
  const ajv = new Ajv();
  for (const schema of Object.values(description.components.schemas)) ajv.validateSchema(schema, true);
  const bodies = withExample(description);
  assert.notEqual(bodies.length, 0);
  for (const body of bodies) checkBody(body, body.content["application/json"].example);
  console.log(validator.version);
}

main();
