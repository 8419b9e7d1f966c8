import { render } from "svelte/server";
import { expect, test } from "vitest";

import type { NodeView } from "$lib/ipc/bindings";

import Members from "./Members.svelte";

const NOW = 1_000_000_000;
const HOUR = 3_600_000;

const member: NodeView = {
  id: "b".repeat(64),
  name: "attic",
  this: false,
  role: "worker",
  state: "down",
  since: NOW - 5 * 60_000,
  version: "0.2.0",
  os: "linux",
  arch: "x86_64",
  cpus: 4,
  memory_mib: 8_192,
  cpu_percent: 0,
  used_mib: 0,
  messages_per_s: 0,
  agents: 2,
  disk: "healthy",
  labels: {},
  programs: "own",
  addresses: ["/ip4/192.168.1.7/tcp/4701"],
  started: null,
  link: null,
  seen_by: [],
  certified_by: "a",
  certified: NOW - 3 * HOUR,
};

test("member is listed with role, last contact, and who admitted it", () => {
  const actions = { onrole: () => undefined, onrevoke: () => undefined };
  const props = { nodes: [member], now: NOW, nodeName: () => "studio", reason: null, ...actions };

  const { body } = render(Members, { props });

  const text = body.replaceAll(/<[^>]*>|\s+/g, " ");
  expect(text.replaceAll(/ +/g, " ")).toMatch(
    /attic.*Worker.*5 min ago.*3 h ago by studio.*Remove/,
  );
});
