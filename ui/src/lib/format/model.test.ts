// Tests the choice of a model for the chat.

import { expect, test } from "vitest";

import { chatModels } from "./model";

const GPT = { model: "gpt", node: "studio", is_hosted: true, can_chat: true, conflict: null };
const LLAMA = { model: "llama", node: "studio", is_hosted: false, can_chat: true, conflict: null };

test("hosted model is marked, and follows the local models", () => {
  expect(chatModels([GPT, LLAMA])).toEqual({
    choices: [
      { name: "llama", hosted: false },
      { name: "gpt", hosted: true },
    ],
    preset: "llama",
  });
});

test("hosted model is the default only without local models", () => {
  expect(chatModels([GPT]).preset).toBe("gpt");
  expect(chatModels([GPT, { ...LLAMA, node: null }]).preset).toBeUndefined();
});

test("model for embeddings is never the default", () => {
  const embedder = { ...LLAMA, model: "all-minilm", can_chat: false };

  expect(chatModels([embedder, LLAMA]).preset).toBe("llama");
  expect(chatModels([embedder]).preset).toBeUndefined();
});

test("model is marked as hosted only if the hosted API may get its requests", () => {
  const copy = { ...GPT, model: "llama" };

  expect(chatModels([LLAMA, copy]).choices).toEqual([{ name: "llama", hosted: true }]);
  expect(chatModels([LLAMA, { ...copy, conflict: "shadowed" }]).choices).toEqual([
    { name: "llama", hosted: false },
  ]);
});
