import { expect, test } from "vitest";

import { argumentsOf, valuesOf } from "./schema";

const schema = JSON.stringify({
  type: "object",
  properties: {
    text: { type: "string", description: "Text to translate" },
    to: { anyOf: [{ type: "string", enum: ["de", "fr"] }, { type: "null" }], default: null },
    formal: { type: "boolean", default: false },
    limits: { type: ["object", "array"] },
  },
  required: ["text"],
});

test("form of a tool follows the schema of its arguments", () => {
  const base = { hint: undefined, required: false, preset: "", choices: [] };
  expect(argumentsOf(schema)).toEqual([
    { ...base, name: "text", type: "string", hint: "Text to translate", required: true },
    { ...base, name: "to", type: "string", choices: ["de", "fr"] },
    { ...base, name: "formal", type: "boolean", preset: "false", choices: ["true", "false"] },
    { ...base, name: "limits", type: undefined },
  ]);
  expect(argumentsOf('{ "type": "object" }')).toEqual([]);
});

test("strings are taken literally, and other values as JSON", () => {
  const args = argumentsOf(schema);
  const { values, faults } = valuesOf(args, { text: "3", to: "", formal: "true", limits: "{" });
  expect(values).toEqual({ text: "3", formal: true });
  expect(Object.keys(faults)).toEqual(["limits"]);
});
