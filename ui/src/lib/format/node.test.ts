import { expect, test } from "vitest";

import { lastSeenAt, addressHost, describeBehind, updateAdvice, versionsOf } from "./node";

test("last contact is the latest heartbeat if connected, else the change of state", () => {
  const link = {
    ...{ rtt_us: 300, silence_ms: 40, converged: true },
    ...{ rtt_p95_us: 900, late_percent: 0 },
  };
  const node = { this: false, state: "alive", since: 100, link } as const;

  expect(lastSeenAt(node, 5_000)).toBe(4_960);
  expect(lastSeenAt({ ...node, state: "down", link: null }, 5_000)).toBe(100);
  expect(lastSeenAt({ ...node, state: "unseen", link: null }, 5_000)).toBeNull();
});

test("address of a member is shown without its port", () => {
  expect(addressHost(["/ip4/192.168.1.7/tcp/4701", "/ip6/fd77::1/tcp/4701"])).toBe("192.168.1.7");
  expect(addressHost([])).toBe("–");
});

test("incompatible versions name the computer to update", () => {
  expect(updateAdvice("0.9.0", { name: "attic", version: "0.10.0" })).toMatch(/^Update .* this/);
  expect(updateAdvice("0.10.0", { name: "attic", version: "0.9.0" })).toMatch(/^Update .* attic:/);
  expect(updateAdvice("0.9.0", { name: "attic" })).toMatch(/Update the older one/);
  expect(versionsOf([{ version: "1" }, { version: "" }, { version: "1" }])).toEqual(["1"]);
});

test("computers with an older version are behind, and those without a known version are not", () => {
  const nodes = [
    { name: "attic", version: "0.9.0" },
    { name: "studio", version: "0.10.0" },
    { name: "off", version: "" },
  ];

  expect(describeBehind(nodes)).toBe("Behind version 0.10.0: attic (0.9.0).");
  expect(describeBehind(nodes.slice(1))).toBeUndefined();
});
