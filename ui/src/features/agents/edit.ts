// Editing of an existing specification. Values that the form does not show are preserved.

import { confinementDraft } from "$features/files/confinement";
import { UNLIMITED_MIB } from "$lib/format/agent";
import type { Change } from "$lib/format/change";
import { pluralize } from "$lib/format/number";
import { standaloneService } from "$lib/format/project";
import { shellQuote } from "$lib/format/shell";
import { describeJson } from "$lib/format/text";
import type { AgentSpec, Program } from "$lib/ipc/bindings";

import { addressDraft } from "./addresses";
import { listeningPorts, needsJson, withLinkedPorts } from "./container";
import {
  type Draft,
  emptyDraft,
  filled,
  type Pair,
  type Template,
  toSpec,
  toUnlinkedSpec,
  type VolumeRow,
} from "./spec";

type Tree = Record<string, unknown>;

/**
 * Maximum length of a displayed value. For longer values, such as files, only the length is shown.
 */
const MAX_VALUE_LENGTH = 80;

/** Returns the form values for an existing specification. */
export function draftOf(spec: AgentSpec): Draft {
  const { runtime, placement, limits, handoff, group } = spec;
  const [port, ...morePorts] = listeningPorts(spec);
  const labels = Object.entries(placement.labels).map((pair) => pair.join("="));
  return {
    ...emptyDraft(templateOf(spec)),
    ...runtimeDraft(runtime),
    name: spec.name,
    approve: joinList(spec.mcp?.approve ?? []),
    protocol: port?.protocol ?? "",
    port: port?.number ?? null,
    lan: port?.reach === "lan",
    origins: joinList(port?.origins ?? []),
    addresses: addressDraft(port),
    morePorts,
    healthPath: port?.health.path ?? "",
    healthMs: port?.health.timeout_ms ?? null,
    probes: (spec.probes ?? []).join(" "),
    data: spec.data !== null,
    synchronous: spec.data?.synchronous ?? false,
    secrets: spec.secrets.map((key) => ({ key, value: "" })),
    capabilities: joinList(spec.capabilities),
    policy: spec.restart.policy,
    memoryMib: limits.memory_mib === UNLIMITED_MIB ? null : limits.memory_mib,
    cpuPercent: limits.cpu_percent ?? null,
    startMs: limits.start_ms,
    stopMs: limits.stop_ms ?? null,
    os: placement.os.join(),
    labels: joinList([...placement.capabilities, ...labels]),
    near: joinList(placement.near),
    apart: joinList(placement.apart),
    keepers: placement.keepers ?? "admins",
    strategy: placement.strategy,
    spreadBy: placement.spread_by ?? "",
    replicas: spec.replicas,
    class: spec.class,
    handoff: handoff.state,
    redistribute: placement.redistribute,
    sharedFolders: placement.shared_folders ?? false,
    group: group?.name ?? "",
    groupStrategy: group?.strategy ?? "one_for_one",
    groupOrder: group?.order ?? 0,
    dependsOn: joinList(spec.depends_on.map(({ on }) => on)),
    onLoss: spec.depends_on[0]?.loss ?? "ignore",
  };
}

const joinList = (names: readonly string[]): string => names.join(", ");

function templateOf({ runtime, ports }: AgentSpec): Template {
  if (runtime.kind === "builtin") return runtime.agent;
  if (runtime.kind === "project") return "container";
  if (runtime.kind === "endpoint") return "endpoint";
  if (runtime.stdio === "mcp" && ports.length === 0) return "mcp";
  return ports[0]?.protocol === "http" ? "web" : "program";
}

function runtimeDraft(runtime: AgentSpec["runtime"]): Partial<Draft> {
  switch (runtime.kind) {
    case "builtin":
      return {};
    case "endpoint":
      return { url: runtime.url ?? "", endpointPort: runtime.port };
    case "project": {
      const service = standaloneService(runtime);
      if (service === undefined) return {};
      return {
        image: service.image,
        command: joinCommand(service.command),
        variables: pairsOf(service.env),
        volumes: service.volumes.map((volume) => volumeRow(volume, runtime.external_volumes)),
      };
    }
    case "program": {
      const { command, files, tree = "", folder = "", stdio } = runtime;
      return {
        command: joinCommand(command),
        files,
        tree,
        variables: pairsOf(runtime.env),
        folder,
        stdio,
        confinement: confinementDraft(runtime.confinement),
      };
    }
  }
}

/** Typed JSON may lack the variables. */
const pairsOf = (env: Program["env"] | undefined): Pair[] =>
  Object.entries(env ?? {}).map(([key, value]) => ({ key, value }));

function volumeRow(volume: string, externalVolumes: readonly string[]): VolumeRow {
  const [key = "", ...rest] = volume.split(":");
  return { key, value: rest.join(":"), isExternal: externalVolumes.includes(key) };
}

/** Inverse of `splitCommand`. */
const joinCommand = (command: readonly string[]): string =>
  command.map((word) => (/^[^\s"'\\]+$/.test(word) ? word : shellQuote(word))).join(" ");

/**
 * Returns a copy of `spec` for another agent, without the numbers and host names that belong to one
 * agent.
 */
export function duplicate(spec: AgentSpec, name: string): AgentSpec {
  const ports = spec.ports.map((port) => {
    const copy = port.protocol === "tcp" ? { ...port, number: null } : { ...port };
    delete copy.hosts;
    delete copy.published;
    return copy;
  });
  return { ...spec, name, ports };
}

/** Returns the specification in `text` with its form; `undefined` if the form cannot show it. */
export function formOf(text: string): { spec: AgentSpec; draft: Draft } | undefined {
  try {
    const parsed = JSON.parse(text) as AgentSpec;
    const defaults = toSpec(emptyDraft("program"));
    const placement = { ...defaults.placement, ...parsed.placement };
    const spec = { ...defaults, ...parsed, placement };
    return needsJson(spec) ? undefined : { spec, draft: draftOf(spec) };
  } catch {
    return undefined;
  }
}

/**
 * Returns `base` with the changes that the user made in the form. Values that the form does not
 * show are preserved.
 */
export function applyDraft(base: AgentSpec, draft: Draft): AgentSpec {
  const before = draftOf(base);
  const unlinked = { ...base, ports: listeningPorts(base) };
  const spec = applyDiff(unlinked, toUnlinkedSpec(before), toUnlinkedSpec(draft)) as AgentSpec;
  // Lists are compared by position, which would give hidden values to another entry after a removal.
  const [firstPort] = draft.protocol === "" ? [] : spec.ports;
  const ports = [...(firstPort ? [firstPort] : []), ...draft.morePorts];
  const depends_on = spec.depends_on.map(({ on }) => {
    const old = base.depends_on.find((dependency) => dependency.on === on);
    return old && draft.onLoss === before.onLoss ? old : { on, loss: draft.onLoss };
  });
  return withLinkedPorts({ ...spec, ports, depends_on });
}

/** Returns `draft` with the entries of `old` that no specification contains. */
export function withEntries(draft: Draft, old: Draft): Draft {
  const valueOf = (name: string) => filled(old.secrets).find(({ key }) => key === name)?.value;
  const secrets = draft.secrets.map(({ key }) => ({ key, value: valueOf(key) ?? "" }));
  return { ...draft, secrets, paths: old.paths };
}

/** Lists the changes that no specification shows: picked files, and secrets without their values. */
export function additionsOf({ paths, secrets }: Draft): Change[] {
  const newSecrets = new Set(filled(secrets).flatMap(({ key, value }) => (value ? [key] : [])));
  return [
    ...paths.map(({ path }) => ({ path, from: "–", to: "copied" })),
    ...[...newSecrets].map((key) => ({ path: `Secret ${key}`, from: "–", to: "new value" })),
  ];
}

/** Applies the differences between `before` and `after` to `base`. */
function applyDiff(base: unknown, before: unknown, after: unknown): unknown {
  if (before === after) return base;
  if (!isTree(base) || !isTree(before) || !isTree(after)) return after;
  const entries = keysOf(base, after)
    .map((key): [string, unknown] => [key, applyDiff(base[key], before[key], after[key])])
    .filter(([, value]) => value !== undefined);
  return Array.isArray(base) ? entries.map(([, value]) => value) : Object.fromEntries(entries);
}

/** Lists the values that differ. */
export function changesOf(before: unknown, after: unknown, path = ""): Change[] {
  if (isTree(before) && isTree(after) && !isList(before) && !isList(after)) {
    const childPath = (key: string) => (path === "" ? key : `${path}.${key}`);
    return keysOf(before, after).flatMap((key) =>
      changesOf(before[key], after[key], childPath(key)),
    );
  }
  const [from, to] = [formatValue(before), formatValue(after)];
  return from === to ? [] : [{ path, from: clipValue(from), to: clipValue(to) }];
}

const keysOf = (a: Tree, b: Tree): string[] => [...new Set([...Object.keys(a), ...Object.keys(b)])];

function isTree(value: unknown): value is Tree {
  return typeof value === "object" && value !== null;
}

/** Returns `true` for a list of strings or numbers, which is compared as a whole. */
function isList(value: unknown): boolean {
  return Array.isArray(value) && !value.some(isTree);
}

function formatValue(value: unknown): string {
  if (value === undefined || value === null) return "";
  if (Array.isArray(value) && isList(value)) return value.join(" ");
  return typeof value === "boolean" ? String(value) : describeJson(value);
}

function clipValue(text: string): string {
  if (text === "") return "–";
  return text.length > MAX_VALUE_LENGTH ? pluralize(text.length, "character") : text;
}
