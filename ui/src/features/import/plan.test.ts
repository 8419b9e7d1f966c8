import { expect, test } from "vitest";

import type { AgentSpec, ImportPlan, ImportStep } from "$lib/ipc/bindings";

import { accessText, dataOf, needsOf, sentencesOf, summaryOf } from "./plan";

const secret = { kind: "secret", name: "KEY", file: null } as const;
const plan: ImportPlan = {
  agents: [],
  schedules: [],
  scope: { kind: "listed" },
  notes: [
    { kind: "to_do", services: ["db"], text: "`covey secret set KEY`", need: secret },
    { kind: "to_do", services: ["web"], text: "`covey secret set KEY < key`", need: secret },
    {
      kind: "to_do",
      services: ["db"],
      text: "`docker compose down`",
      need: { kind: "compose_down" },
    },
    { kind: "changed", services: ["db", "web"], text: "healthcheck `true`: a connection" },
  ],
};

test("notes name no command, and a field replaces its note", () => {
  expect(needsOf(plan, "secret")).toEqual([secret]);
  expect(sentencesOf(plan, "to_do")).toEqual([expect.stringMatching(/^db: stop it in Docker/)]);
  expect(sentencesOf(plan, "changed")).toEqual(["db and web: healthcheck true: a connection"]);
});

test("each volume says where its data is", () => {
  const volumes = ["shop-db:/data", "/srv/new:/uploads", "/srv/site:/www:ro"];
  const runtime: unknown = {
    kind: "project",
    services: { db: { volumes } },
    external_volumes: ["shop-db"],
  };
  const spec = { runtime } as AgentSpec;

  expect(dataOf(spec, ["/srv/new"])).toEqual([
    "Keeps /data in the volume shop-db, on this computer only.",
    "Keeps /uploads in the new, empty folder /srv/new, on this computer only.",
    "Reads /www from /srv/site.",
  ]);
});

test("access names the path, and the source and the readers of a variable", () => {
  const variable = { kind: "variable", name: "KEY", source: ".env" } as const;

  expect(accessText({ kind: "path", path: "/etc", is_writable: false })).toBe("reads /etc");
  expect(accessText({ ...variable, is_secret: true })).toBe("KEY from .env, as a secret");
  expect(accessText({ ...variable, is_secret: false })).toMatch(/every computer can read$/);
});

test("named volumes of a project move with it, and external ones do not", () => {
  const services = { db: { volumes: ["data:/data", "nas:/media"] } };
  const runtime: unknown = { kind: "project", services, external_volumes: ["nas"] };

  expect(dataOf({ runtime } as AgentSpec, [])).toEqual([
    "Keeps /data in the volume data, which moves with it.",
    "Keeps /media in the volume nas, on this computer only.",
  ]);
});

test("summary tells a first start from a change and from no change", () => {
  const step = (action: ImportStep["action"]): ImportStep => ({
    name: "web",
    subject: "agent",
    action,
    changes: [],
    has_data: false,
  });
  const changes = [step("change"), step("remove")];
  const outcomes = [{ ...step("change"), error: "It ended." }];

  expect(summaryOf([step("add")], [step("add")], undefined)).toBe("Covey starts 1 agent.");
  expect(summaryOf([step("keep")], [], undefined)).toBe("The cluster has all of it already.");
  expect(summaryOf(changes, changes, outcomes)).toBe("0 of 2 changes applied.");
});
