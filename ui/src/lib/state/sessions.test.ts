// @vitest-environment happy-dom
import { expect, test } from "vitest";

import { CommandFault } from "$lib/ipc/backend";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { market } from "./market.svelte";
import { sessions } from "./sessions.svelte";

test("unknown session or auction is reported as missing, and the list still loads", async () => {
  const fake = new FakeBackend();
  fake.answer = (name) => {
    if (!name.endsWith(".get")) return [];
    throw new CommandFault("unknown", "", { what: "Nothing was read.", why: "Unknown." });
  };
  useBackend(fake);

  await sessions.read(99);
  await market.read(7, null);

  const why = "Nothing was read. Unknown.";
  expect([sessions.rows, sessions.missing]).toEqual([[], { session: 99, why }]);
  expect([market.auctions, market.missing]).toEqual([[], { auction: 7, why }]);
});
