// @vitest-environment happy-dom
import { expect, test, vi } from "vitest";

import { CommandFault } from "$lib/ipc/backend";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { schedules } from "./schedules.svelte";

test("failed request is not shown as an empty list of schedules", async () => {
  const fake = new FakeBackend();
  fake.answer = () => {
    throw new CommandFault("busy", "", { what: "Nothing was read.", why: "Busy.", next: "" });
  };
  useBackend(fake);

  const stop = schedules.start();
  await vi.waitFor(() => expect(schedules.fault).toBe("Nothing was read. Busy."));
  stop();

  expect(schedules.list).toBeUndefined();
});
