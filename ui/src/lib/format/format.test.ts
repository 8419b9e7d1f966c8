import { expect, test } from "vitest";

import type { Port } from "$lib/ipc/bindings";

import { addressOf, exitSentence, lanAddressOf, statusOf } from "./agent";
import { codeDigits, fingerprint, nameFault } from "./id";
import { formatCpuShare } from "./metric";
import { bytes, pluralize, memory, formatMicros } from "./number";
import { firstProblems } from "./problem";
import { coarseSpan, ago, countdown, period, span } from "./time";

test("duration shows its largest unit, and two units below ten minutes", () => {
  expect(span(4_900)).toBe("4 s");
  expect(span(200_000)).toBe("3 min 20 s");
  expect(span(3_599_000)).toBe("59 min");
  expect(span(90_000_000)).toBe("1 d");
  expect(span(-5)).toBe("0 s");
});

test("tiny use of CPUs fits a narrow column", () => {
  expect([0, 0.023, 0.234].map(formatCpuShare)).toEqual(["0 %", "< 0.1 %", "0.23 %"]);
});

test("coarse duration shows only its largest unit", () => {
  expect(coarseSpan(4_900)).toBe("4 s");
  expect(coarseSpan(200_000)).toBe("3 min");
  expect(coarseSpan(-5)).toBe("0 s");
});

test("configured duration keeps fractions of a second", () => {
  expect(period(500)).toBe("500 ms");
  expect(period(2_500)).toBe("2.5 s");
  expect(period(2_000)).toBe("2 s");
  expect(period(12_345)).toBe("12 s");
  expect(period(90_000)).toBe("1 min 30 s");
});

test("time in the future is shown as just now", () => {
  expect(ago(2_000, 1_000)).toBe("just now");
  expect(ago(0, 12_000)).toBe("12 s ago");
  expect(ago(0, 86_000)).toBe("1 min ago");
});

test("countdown ends at zero", () => {
  expect(countdown(65_000, 0)).toBe("1:05");
  expect(countdown(3_700_000, 0)).toBe("1:01:40");
  expect(countdown(0, 5_000)).toBe("0:00");
});

test("sizes and short times carry their units", () => {
  expect(formatMicros(340)).toBe("340 µs");
  expect(formatMicros(1_240)).toBe("1.2 ms");
  expect(formatMicros(3_400_000)).toBe("3.4 s");
  expect(memory(512)).toBe("512 MiB");
  expect(memory(16_384)).toBe("16.0 GiB");
  expect(bytes(900)).toBe("900 B");
  expect(pluralize(1, "agent")).toBe("1 agent");
  expect(pluralize(2, "agent")).toBe("2 agents");
});

test("keys and codes are cut into groups", () => {
  expect(fingerprint("00a1b2c3")).toBe("00a1 b2c3");
  expect(codeDigits("407915")).toBe("407 915");
});

test("names follow the rule of the registry", () => {
  for (const good of ["echo", "a/b", "planner-7", "0.x_y"]) expect(nameFault(good)).toBeUndefined();
  for (const bad of ["", "Echo", "-a", "a/b/c", "a/", "x".repeat(65)]) {
    expect(nameFault(bad)).toBeTypeOf("string");
  }
});

test("agent without a phase is stopped or unplaced, by its intent", () => {
  expect(statusOf({ health: "stopped", phase: null, should_run: false })).toBe("stopped");
  expect(statusOf({ health: "waiting", phase: null, should_run: true })).toBe("unplaced");
  expect(statusOf({ health: "healthy", phase: "running", should_run: true })).toBe("running");
  expect(statusOf({ health: "unhealthy", phase: "running", should_run: true })).toBe("unhealthy");
  expect(statusOf({ health: "stopped", phase: "finished", should_run: false })).toBe("stopped");
  expect(statusOf({ health: "stopped", phase: "stopping", should_run: false })).toBe("stopping");
});

test("address of an agent has the port of the panel, and replicas share one", () => {
  const health = { path: null, every_ms: 5_000, failures: 3 };
  const ports: Port[] = [{ name: "web", protocol: "http", number: null, health }];
  const photos = { id: "photos", replica_of: null, ports };
  const address = { host: "photos.localhost:4703", url: "http://photos.localhost:4703" };

  expect(addressOf(photos, "4703")).toEqual(address);
  expect(addressOf({ id: "photos.1", replica_of: "photos", ports }, "4703")).toEqual(address);
  expect(addressOf({ ...photos, ports: [] }, "4703")).toBeUndefined();

  const tcp: Port = { name: "tcp", protocol: "tcp", number: 5_432, health };
  expect(addressOf({ ...photos, ports: [tcp, ...ports] }, "4703")).toEqual(address);
  expect(addressOf({ ...photos, ports: [tcp] })?.url).toBe("localhost:5432");
  expect(addressOf({ ...photos, ports: [tcp], remote_ports: [5432] })).toBeUndefined();

  expect(lanAddressOf(photos)).toBeUndefined();
  const lanPorts = ports.map((port) => ({ ...port, reach: "lan" as const }));
  expect(lanAddressOf({ ...photos, ports: lanPorts })?.url).toBe("http://photos.local:4703");
  const broker = lanPorts.map((port) => ({ ...port, protocol: "tcp" as const, number: 1_883 }));
  expect(lanAddressOf({ ...photos, ports: broker })?.url).toBe("photos.local:1883");
});

test("address from the node replaces all others", () => {
  const stack = { id: "dns", replica_of: null, ports: [] };

  expect(addressOf({ ...stack, address: "https://dns.example.org" })?.host).toBe("dns.example.org");
  expect(addressOf({ ...stack, address: "10.0.0.9:53" })?.url).toBe("10.0.0.9:53");
});

test("exit after a failed health check states the port and the error", () => {
  const reason = { kind: "unhealthy", port: "web", error: "status 503" } as const;
  expect(exitSentence(reason)).toBe("failed the health check of port web: status 503");
});

test("many problems of a kind are folded, and hide no other kind", () => {
  const crashing = () => ({ kind: "agent_unhealthy" }) as const;
  const problems = [...Array.from({ length: 9 }, crashing), { kind: "schedule_failed" } as const];

  expect(firstProblems(problems).map(({ kind }) => kind)).toEqual([
    ...Array.from({ length: 3 }, () => "agent_unhealthy"),
    "schedule_failed",
  ]);
  expect(firstProblems(problems.slice(0, 5))).toHaveLength(5);
});
