import { expect, test } from "vitest";

import type { EventKind, Runtime } from "$lib/ipc/bindings";

import { leftVolumes, moveWarning, strategyOf } from "./volumes";

function container(id: string, node: string | null, volumes: string[]) {
  const runtime: unknown = {
    kind: "project",
    services: { main: { volumes } },
    external_volumes: ["rows"],
  };
  return { id, node, pin: null, runtime: runtime as Runtime };
}

test("move warns of external volumes and mounted folders only", () => {
  expect(
    moveWarning([container("web", "a", ["notes:/data", "/etc/localtime:/etc/localtime"])]),
  ).toBe("");
  expect(moveWarning([container("db", "a", ["rows:/data", "/srv/site:/www:ro"])])).toBe(
    "db moves without the data in the volume rows, the folder /srv/site. That data stays behind.",
  );
});

test("running, moved and stopped containers may all leave volumes", () => {
  const volumes = ["rows:/data"];
  const agents = [
    container("running", "a", volumes),
    container("moved", "b", volumes),
    { ...container("pinned", null, volumes), pin: "a" },
    container("stopped", null, volumes),
    container("web", "a", []),
  ];
  const payload = { kind: "agent_moved", name: "moved", from: "a", to: "b" } as EventKind;

  const left = leftVolumes(agents, [{ payload }], "a");

  expect(left.map(({ agent, isCertain }) => [agent, isCertain])).toEqual([
    ["running", true],
    ["moved", true],
    ["pinned", true],
    ["stopped", false],
  ]);
});

test("folder pins its agent unless it is shared", () => {
  const folder = [{ kind: "path", name: "/srv" }] as const;

  expect(strategyOf({ strategy: "spread" }, folder)).toBe("pinned");
  expect(strategyOf({ strategy: "spread", shared_folders: true }, folder)).toBe("spread");
  expect(strategyOf({ strategy: "spread" }, [{ kind: "excluded", name: "*.log" }])).toBe("spread");
});
