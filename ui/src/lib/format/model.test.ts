// Tests the choice of a model for the chat.

import { expect, test } from "vitest";

import { chatModels } from "./model";

const SERVERS = [
  { id: "ollama", runtime: { kind: "endpoint", port: 11_434 } },
  { id: "openai", runtime: { kind: "endpoint", port: 0, url: "https://api.openai.com/v1" } },
] as const;
const GPT = { model: "gpt", agent: "openai", node: "studio" };
const LLAMA = { model: "llama", agent: "ollama", node: "studio" };

test("hosted model is marked, and follows the local models", () => {
  expect(chatModels([GPT, LLAMA], SERVERS)).toEqual({
    choices: [
      { name: "llama", hosted: false },
      { name: "gpt", hosted: true },
    ],
    preset: "llama",
  });
});

test("hosted model is the default only without local models", () => {
  expect(chatModels([GPT], SERVERS).preset).toBe("gpt");
  expect(chatModels([GPT, { ...LLAMA, node: null }], SERVERS).preset).toBeUndefined();
});
