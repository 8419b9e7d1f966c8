// Editing of an existing specification. Values that the form does not show are preserved.

import { counted } from "$lib/format/number";
import { quoted } from "$lib/format/shell";
import type { AgentSpec, Program } from "$lib/ipc/bindings";

import { type Draft, emptyDraft, type Template, toSpec, UNLIMITED_MIB } from "./spec";

/** Changed value at a path such as `limits.memory_mib`. */
export type Change = { path: string; from: string; to: string };

type Tree = Record<string, unknown>;

/** Maximum length of a shown value; longer ones, such as files, show their length. */
const MAX_SHOWN = 80;

/** Returns the form of an existing specification. */
export function draftOf(spec: AgentSpec): Draft {
  const { runtime, placement, limits, handoff, group } = spec;
  const [port] = spec.ports;
  const labels = Object.entries(placement.labels).map((pair) => pair.join("="));
  return {
    ...emptyDraft(templateOf(spec)),
    ...runtimeDraft(runtime),
    name: spec.name,
    speaks: port?.speaks ?? "",
    port: port?.number ?? null,
    healthPath: port?.health.path ?? "",
    healthMs: port?.health.timeout_ms ?? null,
    data: spec.data !== null,
    secrets: listed(spec.secrets),
    capabilities: listed(spec.capabilities),
    policy: spec.restart.policy,
    memoryMib: limits.memory_mib === UNLIMITED_MIB ? null : limits.memory_mib,
    startMs: limits.start_ms,
    stopMs: limits.stop_ms ?? null,
    os: placement.os.join(),
    labels: listed([...placement.capabilities, ...labels]),
    near: listed(placement.near),
    apart: listed(placement.apart),
    strategy: placement.strategy,
    spreadBy: placement.spread_by ?? "",
    replicas: spec.replicas,
    class: spec.class,
    handoff: handoff.state,
    checkpointMs: handoff.checkpoint_ms,
    redistribute: placement.redistribute,
    group: group?.name ?? "",
    groupStrategy: group?.strategy ?? "one_for_one",
    groupOrder: group?.order ?? 0,
    dependsOn: listed(spec.depends_on.map(({ on }) => on)),
    onLoss: spec.depends_on[0]?.loss ?? "ignore",
  };
}

const listed = (names: readonly string[]): string => names.join(", ");

function templateOf({ runtime, ports }: AgentSpec): Template {
  if (runtime.kind === "builtin") return runtime.agent;
  if (runtime.kind === "container") return "container";
  if (runtime.kind === "endpoint") return "web";
  if (sourceOf(runtime) !== undefined && ports.length === 0) return "python";
  return ports[0]?.speaks === "http" ? "web" : "program";
}

function runtimeDraft(runtime: AgentSpec["runtime"]): Partial<Draft> {
  switch (runtime.kind) {
    case "builtin":
    case "endpoint":
      return {};
    case "container":
      return { image: runtime.image, volumes: listed(runtime.volumes) };
    case "program": {
      const { command, files, folder = "", stdio } = runtime;
      return { command: joined(command), files, folder, stdio, source: sourceOf(runtime) ?? "" };
    }
  }
}

/** Returns the source of a program that was written in the form. */
function sourceOf({ command, files }: Program): string | undefined {
  const [file] = files;
  if (command.join(" ") !== "python3 agent.py" || files.length !== 1) return undefined;
  if (file?.path !== "agent.py") return undefined;
  return new TextDecoder().decode(Uint8Array.from(atob(file.contents), (c) => c.charCodeAt(0)));
}

/** Inverse of `splitCommand`. */
const joined = (command: readonly string[]): string =>
  command.map((label) => (/^[^\s"'\\]+$/.test(label) ? label : quoted(label))).join(" ");

/**
 * Returns a copy of `spec` for another agent, without fixed TCP ports: each belongs to one agent.
 */
export function duplicate(spec: AgentSpec, name: string): AgentSpec {
  const ports = spec.ports.map((port) =>
    port.speaks === "tcp" ? { ...port, number: null } : port,
  );
  return { ...spec, name, ports };
}

/** Returns the specification in `text` with its form; `undefined` if the form cannot show it. */
export function formOf(text: string): { spec: AgentSpec; draft: Draft } | undefined {
  try {
    const given = JSON.parse(text) as AgentSpec;
    const whole = toSpec(emptyDraft("program"));
    const placement = { ...whole.placement, ...given.placement };
    const spec = { ...whole, ...given, placement };
    return { spec, draft: draftOf(spec) };
  } catch {
    return undefined;
  }
}

/** Returns `base` with the changes that the user made in the form. */
export function edited(base: AgentSpec, draft: Draft): AgentSpec {
  return patched(base, toSpec(draftOf(base)), toSpec(draft)) as AgentSpec;
}

/** Applies the differences between `before` and `after` to `base`. */
function patched(base: unknown, before: unknown, after: unknown): unknown {
  if (before === after) return base;
  if (!isTree(base) || !isTree(before) || !isTree(after)) return after;
  const entries = keysOf(base, after)
    .map((key): [string, unknown] => [key, patched(base[key], before[key], after[key])])
    .filter(([, value]) => value !== undefined);
  return Array.isArray(base) ? entries.map(([, value]) => value) : Object.fromEntries(entries);
}

/** Lists the values that differ. */
export function changesOf(before: unknown, after: unknown, path = ""): Change[] {
  if (isTree(before) && isTree(after) && !isList(before) && !isList(after)) {
    const within = (key: string) => (path === "" ? key : `${path}.${key}`);
    return keysOf(before, after).flatMap((key) => changesOf(before[key], after[key], within(key)));
  }
  const [from, to] = [shown(before), shown(after)];
  return from === to ? [] : [{ path, from: clipped(from), to: clipped(to) }];
}

const keysOf = (a: Tree, b: Tree): string[] => [...new Set([...Object.keys(a), ...Object.keys(b)])];

function isTree(value: unknown): value is Tree {
  return typeof value === "object" && value !== null;
}

/** Returns `true` for a list of strings or numbers, which is compared as a whole. */
function isList(value: unknown): boolean {
  return Array.isArray(value) && !value.some(isTree);
}

function shown(value: unknown): string {
  if (value === undefined || value === null) return "";
  if (Array.isArray(value) && isList(value)) return value.join(" ");
  return typeof value === "string" ? value : JSON.stringify(value);
}

function clipped(text: string): string {
  if (text === "") return "–";
  return text.length > MAX_SHOWN ? counted(text.length, "character") : text;
}
