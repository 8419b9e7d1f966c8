import { render } from "svelte/server";
import { expect, test } from "vitest";

import type { NearbyView } from "$lib/ipc/bindings";

import Nearby from "./Nearby.svelte";

const member = (name: string, admits: boolean): NearbyView => ({
  node: name,
  name,
  cluster: "c",
  cluster_name: "studio",
  members: 2,
  admits,
  version: "1",
  os: "linux",
  discovered_by: admits ? "mdns" : "dns",
  seen: 0,
  offers: admits,
});

test("cluster has one row, whose button asks a member that admits others", () => {
  const nearby = [member("worker", false), member("admin", true)];
  const renderRows = (asked?: string, asking: string[] = []) => {
    const actions = { onask: () => undefined, onadd: () => Promise.resolve(true) };
    const props = { nearby, now: 0, alone: true, asked, asking, reason: null, ...actions };
    return render(Nearby, { props }).body.match(/<li.*?<\/li>/gs) ?? [];
  };

  const [row, ...otherRows] = renderRows();
  expect(otherRows).toEqual([]);
  expect(row).toMatch(/studio.*Cluster of 2 computers.*on this network.*Ask to join/s);
  expect(row).toContain("admin invites this computer");
  expect(renderRows("worker").join()).toContain("Requested studio");
  expect(renderRows(undefined, ["admin"]).join()).not.toContain("Ask to join");
});
