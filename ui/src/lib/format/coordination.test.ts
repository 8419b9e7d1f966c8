import { expect, test } from "vitest";

import type { NameLeaseView, LockView } from "$lib/ipc/bindings";

import { nameRow } from "./coordination";

const nodeName = (id: string) => `node ${id}`;

const lease: LockView = {
  lock: { kind: "names", name: "b" },
  permits: 1,
  leases: [
    {
      holder: { node: "b", session: "claim-1", agent: false },
      token: 11,
      lease_ms: 6_000,
    },
  ],
  queue: [],
};

const nameLease: NameLeaseView = { name: "desk/printer", node: "b", holder: null, token: 12 };

test("a name shows its holder, the lease of its node and its token", () => {
  const row = nameRow(nameLease, [lease], nodeName);

  expect(row).toEqual(["desk/printer", "node b", "6 s", "12"]);
});

test("name held for an agent shows the agent, and an unknown lease is omitted", () => {
  const row = nameRow({ ...nameLease, holder: "keeper" }, [], nodeName);

  expect(row).toEqual(["desk/printer", "keeper on node b", "–", "12"]);
});
