import { expect, test } from "vitest";

import { CommandFault } from "$lib/ipc/backend";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { LoadHistory } from "./load.svelte";
import { DEFAULT_PERIOD } from "./period";

test("failed request removes the charts only if they show another period", async () => {
  const fake = new FakeBackend();
  fake.answer = () => ({ computers: [] });
  useBackend(fake);
  const history = new LoadHistory();
  await history.read(DEFAULT_PERIOD, null);
  fake.answer = () => {
    throw new CommandFault("busy", "", { what: "Nothing was read.", why: "Busy.", next: "" });
  };

  await history.read(DEFAULT_PERIOD, null);
  expect(history.view).toEqual({ computers: [] });
  expect(history.fault).toBe("Nothing was read. Busy.");

  history.isLoading = true;
  await history.read({ range: "night", zoom: null }, null);
  expect(history.view).toBeUndefined();
});
