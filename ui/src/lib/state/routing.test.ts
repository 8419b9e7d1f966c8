// @vitest-environment happy-dom
import { expect, test } from "vitest";

import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { setPriority } from "./routing";

/** Installs a back end with these lists of servers, and returns the changes that it receives. */
function backendWith(prefer: string, fallback: string): unknown[] {
  const changes: unknown[] = [];
  const settings = [
    { key: "models.prefer", title: "Preferred", value: prefer },
    { key: "models.fallback", title: "Fallback", value: fallback },
  ];
  const fake = new FakeBackend();
  fake.answer = (name, args) => {
    if (name === "setting.change") changes.push(args);
    return name === "setting.list" ? { settings, version: 1 } : null;
  };
  useBackend(fake);
  return changes;
}

test("priority that an entry for several servers overrides is refused", async () => {
  const changes = backendWith("qwen", "open*");

  expect(await setPriority("openai", "separate")).toContain("“open*” in the setting “Fallback”");
  expect(await setPriority("openai", "preferred")).toContain("“open*”");
  expect(await setPriority("qwen.2", "normal")).toContain("“qwen” in the setting “Preferred”");
  expect(changes).toEqual([]);
});

test("priority that takes effect is stored", async () => {
  const changes = backendWith("*", "api");

  expect(await setPriority("ollama", "fallback")).toBeNull();
  expect(await setPriority("api", "preferred")).toBeNull();
  expect(changes).toHaveLength(2);
});
