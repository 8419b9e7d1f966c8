import { expect, test } from "vitest";

import { faultsOf } from "./faults";
import {
  base64,
  decodedSize,
  emptyDraft,
  describePlacement,
  splitCommand,
  switchTemplate,
  toSpec,
} from "./spec";

const pair = (key: string, value = "") => ({ key, value });

test("command is split as a shell splits it", () => {
  expect(splitCommand("python3 agent.py --fast")).toEqual(["python3", "agent.py", "--fast"]);
  expect(splitCommand(`a "b c" 'd "e"' f\\ g ""`)).toEqual(["a", "b c", 'd "e"', "f g", ""]);
  expect(splitCommand("  ")).toEqual([]);
});

test("base64 keeps every byte, and its decoded size is known", () => {
  const bytes = Uint8Array.from({ length: 70_000 }, (_, i) => i % 256);
  const text = base64(bytes);

  expect(Uint8Array.from(atob(text), (c) => c.charCodeAt(0))).toEqual(bytes);
  expect(decodedSize(text)).toBe(bytes.length);
});

test("web service gets a port, a longer start timeout and no memory limit", () => {
  const draft = { ...emptyDraft("web"), name: "site", command: "python3 -m http.server ${PORT}" };
  const health = { path: null, every_ms: 5_000, failures: 3 };

  expect(faultsOf(draft)).toEqual({});
  expect(toSpec(draft)).toMatchObject({
    runtime: { kind: "program", stdio: "log" },
    limits: { memory_mib: 1_048_576, start_ms: 60_000 },
    ports: [{ name: "web", protocol: "http", number: null, health }],
  });
  const [port] = toSpec({ ...draft, port: 8_000, healthPath: "/health" }).ports ?? [];
  expect(port).toMatchObject({ number: 8_000, health: { path: "/health" } });
});

test("another template keeps the entries, and ignores those that it has no field for", () => {
  const files = [{ path: "site.py", contents: "", executable: false }];
  const entries = { name: "site", command: "python3 site.py", files, folder: "srv", group: "shop" };
  const draft = {
    ...emptyDraft("web"),
    ...entries,
    port: 70_000,
    secrets: [pair("1st")],
    data: true,
  };
  const echo = switchTemplate(draft, "echo");

  expect(switchTemplate(draft, "program")).toMatchObject({
    ...entries,
    protocol: "",
    startMs: 10_000,
  });
  expect(switchTemplate(echo, "web")).toMatchObject({
    ...entries,
    protocol: "http",
    startMs: 60_000,
  });
  expect(faultsOf(echo)).toEqual({});
  expect(toSpec(echo)).toMatchObject({ runtime: { kind: "builtin" }, ports: [], data: null });
  expect(switchTemplate(emptyDraft("echo"), "program")).toEqual(emptyDraft("program"));
});

test("container has an image, volumes and a port, and programs get secrets", () => {
  const draft = {
    ...emptyDraft("container"),
    image: "db:1",
    volumes: [pair("data", "/data")],
    port: 5_432,
  };

  expect(
    toSpec({ ...draft, protocol: "tcp", secrets: [pair("TOKEN"), pair("KEY")] }),
  ).toMatchObject({
    runtime: {
      kind: "project",
      standalone: true,
      services: {
        main: {
          image: "db:1",
          volumes: ["data:/data"],
          secrets: ["TOKEN", "KEY"],
          ports: [{ name: "tcp", target: null }],
        },
      },
    },
    data: { copy_every_s: 5 },
    ports: [{ name: "tcp", protocol: "tcp", number: 5_432 }],
    secrets: ["TOKEN", "KEY"],
  });
  const faults = faultsOf({
    ...draft,
    image: "",
    volumes: [pair("./data", "/data")],
    secrets: [pair("1st")],
  });
  expect(Object.keys(faults)).toEqual(["image", "volumes", "secrets"]);
});

test("variables enter the specification, and the values of secrets never do", () => {
  const variables = [pair(" CITY ", "Bern"), pair("")];
  const draft = { ...emptyDraft("web"), command: "bot", lan: true, variables };

  const spec = toSpec({ ...draft, secrets: [pair("TOKEN", "hunter2")] });

  expect(spec).toMatchObject({ secrets: ["TOKEN"], ports: [{ reach: "lan" }] });
  expect(spec.runtime).toHaveProperty("env", { CITY: "Bern" });
  expect(JSON.stringify(spec)).not.toContain("hunter2");
  expect(faultsOf({ ...draft, secrets: [pair("CITY")] }).variables).toBe("CITY is listed twice.");
});

test("program with a working directory has no files", () => {
  const files = [{ path: "site.py", contents: "", executable: false }];
  const draft = { ...emptyDraft("program"), command: "python3 site.py", files };

  expect(toSpec(draft).runtime).toMatchObject({ files });
  expect(toSpec(draft).runtime).not.toHaveProperty("folder");
  expect(toSpec({ ...draft, folder: "/srv/site" }).runtime).toMatchObject({
    folder: "/srv/site",
    files: [],
  });
});

test("only agents that accept messages hand their state over", () => {
  const draft = { ...emptyDraft("program"), handoff: true, redistribute: true };

  expect(toSpec(draft)).toMatchObject({ handoff: { state: false }, ports: [] });
  expect(toSpec(draft).placement?.redistribute).toBe(false);
  expect(toSpec({ ...draft, stdio: "json_rpc" }).handoff?.state).toBe(true);
});

test("validation errors of a web service appear at its fields", () => {
  const faults = faultsOf({
    ...emptyDraft("web"),
    name: "home/site",
    port: 70_000,
    folder: "site",
    healthPath: "health",
  });

  expect(faults).toEqual({
    command: "Enter the command of the program",
    folder: "An absolute path, for example /srv/photos",
    port: "A whole number from 1 to 65,535",
    healthPath: "A path, for example /health",
    address: "Leave out the /, because the name is part of the address",
  });
});

test("requirements become the placement", () => {
  const spec = toSpec({ ...emptyDraft("echo"), os: "linux", labels: "gpu=yes, room=lab" });

  expect(spec.placement).toMatchObject({ os: ["linux"], labels: { gpu: "yes", room: "lab" } });
});

test("relations, replicas and hand-off become the specification", () => {
  const draft = {
    ...emptyDraft("echo"),
    strategy: "spread" as const,
    replicas: 3,
    spreadBy: "room",
    group: "pipeline",
    groupStrategy: "rest_for_one" as const,
    groupOrder: 2,
    dependsOn: "db, cache",
    onLoss: "stop" as const,
    handoff: true,
  };

  expect(toSpec(draft)).toMatchObject({
    placement: { strategy: "spread", spread_by: "room" },
    replicas: 3,
    handoff: { state: true },
    group: { name: "pipeline", strategy: "rest_for_one", order: 2 },
    depends_on: [
      { on: "db", loss: "stop" },
      { on: "cache", loss: "stop" },
    ],
  });
  expect(faultsOf(draft)).toEqual({});
});

test("spread label is omitted where it has no effect", () => {
  const draft = { ...emptyDraft("echo"), strategy: "spread" as const, spreadBy: "room" };

  expect(toSpec(draft).placement?.spread_by).toBeNull();
});

test("what the node would refuse is said beside the field", () => {
  const faults = faultsOf({
    ...emptyDraft("echo"),
    replicas: 300,
    group: "Not A Name",
    dependsOn: "db echo",
  });

  expect(faults.replicas).toBe("A whole number from 1 to 256");
  expect(faults.group).toMatch(/^Use a–z/);
  expect(faults.dependsOn).toBe("echo cannot wait for itself");
});

test("affinity and anti-affinity become the placement", () => {
  const draft = { ...emptyDraft("echo"), near: "cache, db", apart: "echo-2" };

  expect(toSpec(draft).placement).toMatchObject({ near: ["cache", "db"], apart: ["echo-2"] });
  expect(faultsOf(draft)).toEqual({});
});

test("unsatisfiable relations are rejected", () => {
  const faults = faultsOf({ ...emptyDraft("echo"), near: "cache db", apart: "db" });

  expect(faults.near).toBe("db cannot be on the same and on a different computer");
  expect(faultsOf({ ...emptyDraft("echo"), near: "echo" }).near).toBe(
    "echo cannot wait for itself",
  );
  expect(faultsOf({ ...emptyDraft("echo"), apart: "Not-A-Name" }).apart).toMatch(/Use a–z/);
  const many = Array.from({ length: 33 }, (_, i) => `a-${i}`).join();
  expect(faultsOf({ ...emptyDraft("echo"), apart: many }).apart).toBe("At most 32 agents");
});

test("exclusive agent transfers no state", () => {
  const draft = { ...emptyDraft("echo"), class: "exclusive" as const };

  expect(faultsOf(draft)).toEqual({});
  expect(describePlacement(draft)).toBe("one copy, exclusive");
  expect(faultsOf({ ...draft, handoff: true }).class).toMatch(/cannot keep its state/);
});

test("required label without a value matches any value", () => {
  const { placement } = toSpec({ ...emptyDraft("echo"), labels: "gpu, room=lab, rack=" });

  expect(placement).toMatchObject({ capabilities: ["gpu"], labels: { room: "lab", rack: "" } });
});

test("placement is summed up in a line", () => {
  expect(describePlacement(emptyDraft("echo"))).toBe("one copy, on any computer");
  expect(
    describePlacement({
      ...emptyDraft("echo"),
      replicas: 3,
      near: "cache",
      apart: "db logs",
      class: "majority_only",
      handoff: true,
    }),
  ).toBe(
    "3 copies, same computer as cache, different computer from db and logs, larger side only, state saved",
  );
});

test("further pages of a port become its origins", () => {
  const draft = { ...emptyDraft("web"), command: "api", origins: "shop, http://localhost:3000" };

  expect(toSpec(draft).ports).toMatchObject([{ origins: ["shop", "http://localhost:3000"] }]);
});
