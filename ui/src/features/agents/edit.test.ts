import { expect, test } from "vitest";

import type { AgentSpec } from "$lib/ipc/bindings";

import { containerRuntime, withLinkedPorts } from "./container";
import { changesOf, draftOf, applyDraft, formOf } from "./edit";
import { emptyDraft, toSpec } from "./spec";

/** Specification with values that the form does not show. */
const base: AgentSpec = {
  ...(toSpec({ ...emptyDraft("web"), name: "site", command: "serve" }) as AgentSpec),
  runtime: {
    kind: "program",
    stdio: "log",
    command: ["serve", "it's here", ""],
    env: { MODE: "fast" },
    files: [],
  },
  restart: { policy: "permanent", max_restarts: 9, window_ms: 1_000, backoff_ms: 7 },
  metadata: { team: "web" },
  ports: [
    { name: "web", protocol: "http", number: 8_000, health: health("/ok") },
    { name: "db", protocol: "tcp", number: 5_432, health: health(null) },
  ],
};

function health(path: string | null) {
  return { path, every_ms: 900, failures: 1 };
}

test("synchronous replication is switched without a change to other options of the data", () => {
  const { data } = toSpec({ ...emptyDraft("web"), data: true });
  const off = { ...base, data: { ...data, exclude: ["cache/**"] } } as AgentSpec;

  const on = applyDraft(off, { ...draftOf(off), synchronous: true });

  expect(changesOf(off, on)).toEqual([{ path: "data.synchronous", from: "false", to: "true" }]);
  expect(applyDraft(on, { ...draftOf(on), synchronous: false })).toEqual(off);
});

test("untouched form changes nothing", () => {
  expect(applyDraft(base, draftOf(base))).toEqual(base);
  expect(draftOf(base).command).toBe(`serve 'it'\\''s here' ''`);
});

test("edit keeps all that the form does not show, and lists what changes", () => {
  const draft = draftOf(base);
  const after = applyDraft(base, { ...draft, port: 8_001, policy: "transient", labels: "gpu" });

  expect(after.ports).toEqual([{ ...base.ports[0]!, number: 8_001 }, base.ports[1]]);
  expect(after.restart).toEqual({ ...base.restart, policy: "transient" });
  expect(after.runtime).toEqual(base.runtime);
  expect(changesOf(base, after)).toEqual([
    { path: "restart.policy", from: "permanent", to: "transient" },
    { path: "placement.capabilities", from: "–", to: "gpu" },
    { path: "ports.0.number", from: "8000", to: "8001" },
  ]);
});

test("timeouts of the stop and of the health check are edited, and empty by default", () => {
  const after = applyDraft(base, { ...draftOf(base), stopMs: 120_000, healthMs: 600_000 });

  expect(base.limits.stop_ms).toBeUndefined();
  expect([after.limits.stop_ms, after.ports[0]?.health.timeout_ms]).toEqual([120_000, 600_000]);
  expect(applyDraft(after, { ...draftOf(after), stopMs: null, healthMs: null })).toEqual(base);
});

test("form keeps typed JSON, and rejects JSON that it cannot show", () => {
  const form = formOf(JSON.stringify({ ...base, data: undefined }))!;

  expect(form.draft).toMatchObject({ template: "web", port: 8_000, data: false });
  expect(applyDraft(form.spec, { ...form.draft, port: 8_001 }).runtime).toEqual(base.runtime);
  expect(formOf('{ "name": ')).toBeUndefined();
  expect(formOf('{ "name": "site", "runtime": { "kind": "program" } }')).toBeUndefined();
});

test("edit keeps stored files, the options of a container, and the address of an API", () => {
  const runtimes: AgentSpec["runtime"][] = [
    { kind: "program", command: ["./run"], env: {}, files: [], stdio: "log", tree: "ab12" },
    containerRuntime(
      {
        image: "db:1",
        env: { A: "a\nb" },
        secrets: ["KEY"],
        command: ["a b"],
        entrypoint: ["sh"],
        volumes: ["/my files:/d:ro,z", "old:/old"],
        user: "7",
      },
      ["old"],
    ),
    { kind: "endpoint", port: 0, url: "https://api.example.org/v1" },
  ];

  for (const runtime of runtimes) {
    const spec = withLinkedPorts({ ...base, runtime, secrets: ["KEY"] });
    expect(applyDraft(spec, { ...draftOf(spec), replicas: 2 })).toEqual({ ...spec, replicas: 2 });
  }
});

test("container opens in the form, and a named volume gives it a data folder", () => {
  const spec = toSpec({ ...emptyDraft("container"), image: "notes:1", port: 80 }) as AgentSpec;
  const { draft } = formOf(JSON.stringify(spec))!;
  const volume = { key: "notes", value: "/data" };

  const after = applyDraft(spec, { ...draft, port: 81, volumes: [volume] });

  expect(draft).toMatchObject({ template: "container", port: 80, data: false });
  expect(after).toMatchObject({
    runtime: { services: { main: { ports: [{ target: 81 }], volumes: ["notes:/data"] } } },
    ports: [{ number: null }],
    data: { copy_every_s: 5 },
  });
  expect(
    applyDraft(spec, { ...draft, volumes: [{ ...volume, isExternal: true }] }).data,
  ).toBeNull();
});

test("removal of a port or a dependency leaves the others as they are", () => {
  const depends_on = [
    { on: "cache", loss: "stop" },
    { on: "db", loss: "ignore" },
  ] as AgentSpec["depends_on"];
  const spec = { ...base, depends_on };

  const after = applyDraft(spec, { ...draftOf(spec), protocol: "", dependsOn: "db" });

  expect([after.ports, after.depends_on]).toEqual([[base.ports[1]], [depends_on[1]]]);
});

test("confinement survives the form, and can be lifted", () => {
  const confinement = { isOn: true, folders: [{ path: " /srv/photos ", writes: false }] };
  const spec = toSpec({ ...emptyDraft("web"), command: "serve", confinement }) as AgentSpec;
  const draft = draftOf(spec);

  expect(spec.runtime).toMatchObject({ confinement: { read: ["/srv/photos"], write: [] } });
  expect(applyDraft(spec, draft)).toEqual(spec);
  const lifted = applyDraft(spec, { ...draft, confinement: { ...confinement, isOn: false } });
  expect(lifted.runtime).not.toHaveProperty("confinement");
});
