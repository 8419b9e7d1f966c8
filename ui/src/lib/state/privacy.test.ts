// @vitest-environment happy-dom
import { afterEach, expect, test, vi } from "vitest";

import { CommandFault } from "$lib/ipc/backend";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { deviceName, deviceReason, followDeviceRole } from "./deviceRole.svelte";
import { privateSentence } from "./privacy";
import { Topic } from "./topic.svelte";

afterEach(() => {
  vi.unstubAllGlobals();
});

test.each([
  ["forbidden", true],
  ["forbidden_to_device", true],
  ["no_answer", false],
])("log that fails with %s counts as refused: %s", (code, isRefused) => {
  const fake = new FakeBackend();
  useBackend(fake);
  const topic = new Topic("logs", { name: "echo" });
  topic.start();

  fake.failSubscription(new CommandFault(code, code));

  expect(topic.isRefused).toBe(isRefused);
  expect(fake.readers).toHaveLength(1);
});

test("sentence on a computer mentions no device", () => {
  expect(privateSentence("its log")).toBe("Only computers that may run it can see its log.");
});

test.each([
  ["observer", true],
  ["responder", true],
  ["admin", false],
])("device that is paired as %s is restricted: %s", async (role, isRestricted) => {
  vi.stubGlobal("location", { protocol: "https:" });
  vi.stubGlobal("localStorage", { getItem: () => "key" });
  vi.stubGlobal("fetch", () => Promise.resolve(Response.json({ name: role, role })));

  const stop = followDeviceRole();
  await expect.poll(deviceName).toBe(role);
  stop?.();

  expect(deviceReason() !== null).toBe(isRestricted);
  expect(privateSentence("its log").includes("paired as Admin")).toBe(isRestricted);
});
