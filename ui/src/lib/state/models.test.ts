// @vitest-environment happy-dom
import { expect, test } from "vitest";

import { parseAddress } from "$lib/format/model";
import { CommandFault } from "$lib/ipc/backend";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { chat } from "./chat.svelte";
import { models } from "./models.svelte";

/** Installs a back end that rejects `failing`, and returns the requests that it receives. */
function backendWithout(failing: string): [string, unknown][] {
  const requests: [string, unknown][] = [];
  const fake = new FakeBackend();
  fake.answer = (name, args) => {
    requests.push([name, args]);
    if (name === failing) throw new CommandFault("unknown", "", { what: "Refused.", why: "" });
    return name === "secret.list" ? [{ name: "MY_AI_API_KEY" }] : null;
  };
  useBackend(fake);
  return requests;
}

test("key of a hosted API replaces no secret, and is sent only with the start", async () => {
  const requests = backendWithout("agent.start");

  const fault = await models.addHosted("my-ai", "https://api.example.com/v1", "sk-1");

  expect(fault).toContain("Refused.");
  expect(requests).toMatchObject([
    ["secret.list", {}],
    ["agent.start", { secrets: { MY_AI_API_KEY_2: "sk-1" } }],
  ]);
});

test("message that fails becomes the draft again", async () => {
  backendWithout("model.chat");
  chat.draft = "Hello";

  await chat.send("llama");

  expect([chat.entries, chat.draft, chat.awaited]).toEqual([[], "Hello", null]);
});

test("address is completed, and a port of this computer is recognised", () => {
  expect(parseAddress("localhost:5001", "http")).toEqual({
    url: "http://localhost:5001/v1",
    localPort: 5001,
  });
  expect(parseAddress("nas:11434/", "http")).toEqual({ url: "http://nas:11434/v1" });
  expect(parseAddress("api.example.com/openai/v1/", "https")?.url).toBe(
    "https://api.example.com/openai/v1",
  );
  for (const text of ["", "ftp://nas", "https://key@api.example.com", "api.example.com?key=7"])
    expect(parseAddress(text, "https")).toBeUndefined();
});
