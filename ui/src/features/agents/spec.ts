// Conversion of the agent form to a specification.

import {
  type ConfinementDraft,
  confinementDraft,
  confinementField,
} from "$features/files/confinement";
import { UNLIMITED_MIB } from "$lib/format/agent";
import type {
  Audience,
  Builtin,
  PartitionClass,
  GroupStrategy,
  OnLoss,
  RestartPolicy,
  SpecFile,
  PlacementStrategy,
  Port,
  PortProtocol,
  Stdio,
} from "$lib/ipc/bindings";
import type { SpecDraft } from "$lib/ipc/protocol";
import type { NewTemplate } from "$lib/state/ui.svelte";

import { type AddressDraft, addressDraft, addressFields } from "./addresses";
import { containerRuntime, withLinkedPorts } from "./container";

/** Kind of the form. `endpoint` edits a shared model server or a hosted API. */
export type Template = NewTemplate | Builtin | "endpoint";

/** Row of two fields. */
export type Pair = { key: string; value: string };
/** Row of a volume. An external volume exists in Docker or Podman, and stays on its computer. */
export type VolumeRow = Pair & { isExternal?: boolean };
/** File or folder of this computer. With `unpacks`, a folder gives its contents without its name. */
export type PickedPath = { path: string; isFolder: boolean; unpacks: boolean };

export type Draft = {
  template: Template;
  name: string;
  command: string;
  files: readonly SpecFile[];
  /** Large files of the agent in the content store; empty without them. */
  tree: string;
  /** Files and folders that the node adds to `files` and `tree` before the start. */
  paths: PickedPath[];
  variables: Pair[];
  /** Working directory on the node. If empty, the program gets a new directory with the files. */
  folder: string;
  confinement: ConfinementDraft;
  /** Agents with `json_rpc` accept messages. */
  stdio: Stdio;
  image: string;
  /** Volume or folder of the computer, and the path in the container with its options. */
  volumes: VolumeRow[];
  /** URL of a hosted API; empty for a server at `endpointPort`. */
  url: string;
  endpointPort: number;
  /** Tools whose calls wait for the approval of a person, as a list. */
  approve: string;
  /** Protocol of the port; empty: the program has no port. */
  protocol: PortProtocol | "";
  /** Port number; null: any free port. */
  port: number | null;
  /** True if devices on the local network can open the port. */
  lan: boolean;
  /** Further pages that may use the first port from a browser, as a list. */
  origins: string;
  addresses: AddressDraft;
  /** Ports after the first. */
  morePorts: Port[];
  healthPath: string;
  /** Timeout of the health check; null: the interval of the checks. */
  healthMs: number | null;
  /** Rules for probes, separated by spaces. */
  probes: string;
  /** True if the program has a data folder that follows it from node to node. */
  data: boolean;
  /** True for synchronous replication of that folder. */
  synchronous: boolean;
  /** Names, each with a new value or an empty text. No value enters the specification. */
  secrets: Pair[];
  capabilities: string;
  policy: RestartPolicy;
  /** Memory limit; null: none. */
  memoryMib: number | null;
  /** Percent of one CPU; null for no limit. */
  cpuPercent: number | null;
  /** Start timeout. */
  startMs: number;
  /** Stop timeout; null: the default of the agent's class. */
  stopMs: number | null;
  os: string;
  labels: string;
  near: string;
  apart: string;
  /** Computers that may keep the data and copies of the log. */
  keepers: Audience;
  strategy: PlacementStrategy;
  spreadBy: string;
  replicas: number;
  class: PartitionClass;
  handoff: boolean;
  redistribute: boolean;
  /** True if its folders and external volumes have the same files on all computers. */
  sharedFolders: boolean;
  group: string;
  groupStrategy: GroupStrategy;
  groupOrder: number;
  dependsOn: string;
  onLoss: OnLoss;
};

/** Maximum total size of the files in a specification. Larger files are passed by their paths. */
export const MAX_FILES_SIZE = 1_048_576;

export function isBuiltin(template: Template): template is Builtin {
  return !["web", "program", "container", "mcp", "endpoint"].includes(template);
}

/** Default start timeout. Servers take longer to listen than agents to respond. */
export const defaultStartTimeoutMs = (protocol: Draft["protocol"]): number =>
  protocol === "" ? 10_000 : 60_000;

/** Default stop timeout. Short for exclusive agents, because each takeover waits for it. */
export const defaultStopTimeoutMs = (draft: Pick<Draft, "class">): number =>
  draft.class === "exclusive" || draft.class === "majority_only" ? 5_000 : 30_000;
/** Longest stop timeout: a year. */
export const MAX_STOP_MS = 365 * 86_400_000;

export function emptyDraft(template: Template): Draft {
  const isUserProgram = !isBuiltin(template);
  const protocol = template === "web" || template === "container" ? "http" : "";
  return {
    template,
    name: isUserProgram ? "" : template,
    command: "",
    files: [],
    tree: "",
    paths: [],
    variables: [],
    folder: "",
    confinement: confinementDraft(),
    stdio: template === "mcp" ? "mcp" : isUserProgram ? "log" : "json_rpc",
    image: "",
    volumes: [],
    url: "",
    endpointPort: 0,
    approve: "",
    protocol,
    port: null,
    lan: false,
    origins: "",
    addresses: addressDraft(),
    morePorts: [],
    healthPath: "",
    healthMs: null,
    probes: "",
    data: false,
    synchronous: false,
    secrets: [],
    capabilities: "",
    policy: "permanent",
    memoryMib: isUserProgram ? null : 512,
    cpuPercent: null,
    // An MCP server may download its package at the first start.
    startMs: defaultStartTimeoutMs(template === "mcp" ? "mcp" : protocol),
    stopMs: null,
    os: "",
    labels: "",
    near: "",
    apart: "",
    keepers: "admins",
    strategy: "rendezvous",
    spreadBy: "",
    replicas: 1,
    class: "witnessed",
    handoff: false,
    redistribute: false,
    sharedFolders: false,
    group: "",
    groupStrategy: "one_for_one",
    groupOrder: 0,
    dependsOn: "",
    onLoss: "ignore",
  };
}

/** Fields that a template sets, and that its form may hide. */
const TEMPLATE_FIELDS = ["template", "protocol", "stdio"];

/** Switches the form to another template, and keeps the values that the user has changed. */
export function switchTemplate(draft: Draft, template: Template): Draft {
  const empty = { ...emptyDraft(draft.template), startMs: defaultStartTimeoutMs(draft.protocol) };
  const entries = Object.entries(draft).filter(
    ([field, value]) => !TEMPLATE_FIELDS.includes(field) && value !== empty[field as keyof Draft],
  );
  const data = draft.data && !isBuiltin(template);
  return { ...emptyDraft(template), ...Object.fromEntries(entries), data };
}

export const toSpec = (draft: Draft): SpecDraft => withLinkedPorts(toUnlinkedSpec(draft));

/** Returns the specification with the port numbers of the form, which are those in a container. */
export function toUnlinkedSpec(draft: Draft): SpecDraft {
  const capabilities = splitList(draft.capabilities);
  const handoff = keepsState(draft);
  const requirements = splitList(draft.labels);
  const labels = Object.fromEntries(
    requirements
      .filter((label) => label.includes("="))
      .map((label): [string, string] => {
        const [key = "", value = ""] = label.split("=", 2);
        return [key, value];
      }),
  );
  return {
    name: draft.name.trim(),
    runtime: runtime(draft),
    capabilities,
    restart: { policy: draft.policy, max_restarts: 5, window_ms: 60_000, backoff_ms: 100 },
    placement: {
      strategy: draft.strategy,
      os: draft.os === "" ? [] : draft.os.split(","),
      arch: [],
      labels,
      capabilities: requirements.filter((label) => !label.includes("=")),
      free_memory_mib: 0,
      free_cpu_percent: 0,
      near: splitList(draft.near),
      apart: splitList(draft.apart),
      spread_by:
        canSpreadByLabel(draft) && draft.spreadBy.trim() !== "" ? draft.spreadBy.trim() : null,
      redistribute: handoff && draft.redistribute,
      keepers: draft.keepers,
      ...(draft.sharedFolders ? { shared_folders: true } : {}),
    },
    limits: {
      memory_mib: draft.memoryMib ?? UNLIMITED_MIB,
      handle_ms: 60_000,
      start_ms: draft.startMs,
      mailbox: 1_024,
      concurrency: null,
      ...(draft.stopMs === null ? {} : { stop_ms: draft.stopMs }),
      ...(draft.cpuPercent === null ? {} : { cpu_percent: draft.cpuPercent }),
    },
    replicas: draft.replicas,
    class: draft.class,
    handoff: { state: handoff },
    group:
      draft.group.trim() === ""
        ? null
        : {
            name: draft.group.trim(),
            strategy: draft.groupStrategy,
            order: draft.groupOrder,
          },
    depends_on: splitList(draft.dependsOn).map((on) => ({ on, loss: draft.onLoss })),
    ports: [...(draft.protocol === "" ? [] : [portOf(draft, draft.protocol)]), ...draft.morePorts],
    secrets: isBuiltin(draft.template) ? [] : filled(draft.secrets).map(({ key }) => key),
    data: keepsData(draft)
      ? {
          copy_every_s: 5,
          exclude: [],
          takeover_after_s: 30,
          max_loss_s: 60,
          unattended: false,
          synchronous: draft.synchronous,
        }
      : null,
    ...mcpField(draft),
    ...(draft.probes.trim() === "" ? {} : { probes: draft.probes.trim().split(/\s+/) }),
  };
}

/** Returns `true` if a row names a volume, and not a folder of the computer. */
export const isNamedVolume = ({ key }: Pair): boolean => /^[^/]/.test(key.trim());

/** Returns `true` if a container has volumes that are kept in its data folder. */
export const hasDataVolumes = ({ template, volumes }: Draft): boolean =>
  template === "container" && volumes.some((row) => isNamedVolume(row) && !row.isExternal);

/** Returns `true` if the form names a writable folder or external volume of the computer. */
export function hasLocalFiles({ template, volumes, folder }: Draft): boolean {
  if (template !== "container") return folder.trim() !== "";
  const isLocal = (row: VolumeRow) => row.key.trim().startsWith("/") || row.isExternal === true;
  return volumes.some((row) => isLocal(row) && !/[:,]ro\b/.test(row.value));
}

const keepsData = (draft: Draft): boolean => draft.data || hasDataVolumes(draft);

/** Returns `true` if the form describes an MCP server. */
export const hasTools = ({ stdio, protocol, morePorts }: Draft): boolean =>
  [stdio, protocol, ...morePorts.map((port) => port.protocol)].includes("mcp");

function mcpField(draft: Draft): Pick<SpecDraft, "mcp"> {
  const approve = hasTools(draft) ? splitList(draft.approve) : [];
  if (approve.length === 0) return {};
  return { mcp: { approve } };
}

/** Returns `true` if the agent exports its state. Only agents that accept messages can. */
export function keepsState({ handoff, stdio, data }: Draft): boolean {
  return handoff && stdio === "json_rpc" && !data;
}

function portOf(draft: Draft, protocol: PortProtocol): Port {
  const { port, lan, healthPath, healthMs } = draft;
  const path = protocol === "tcp" ? "" : healthPath.trim();
  const timeout = path === "" || healthMs === null ? {} : { timeout_ms: healthMs };
  const health = { path: path === "" ? null : path, every_ms: 5_000, failures: 3, ...timeout };
  const reach = lan ? { reach: "lan" as const } : {};
  const origins = splitList(draft.origins);
  const pages = origins.length === 0 ? {} : { origins };
  const name = protocol === "tcp" ? "tcp" : "web";
  return {
    name,
    protocol,
    number: port,
    health,
    ...reach,
    ...pages,
    ...addressFields(draft.addresses, protocol),
  };
}

/** Returns a further TCP port, with a name that none of `ports` has. */
export function newPort(ports: readonly Port[]): Port {
  let suffix = ports.length + 2;
  while (ports.some(({ name }) => name === `tcp-${suffix}`)) suffix += 1;
  const health = { path: null, every_ms: 5_000, failures: 3 };
  return { name: `tcp-${suffix}`, protocol: "tcp", number: null, health };
}

/** Returns the rows that are not empty, with trimmed keys. */
export function filled(rows: readonly Pair[]): Pair[] {
  const trimmed = rows.map(({ key, value }) => ({ key: key.trim(), value }));
  return trimmed.filter(({ key, value }) => key !== "" || value !== "");
}

/** Returns `true` if the replicas can be spread by a label. */
export function canSpreadByLabel(draft: Pick<Draft, "strategy" | "replicas">): boolean {
  return draft.strategy === "spread" && draft.replicas > 1;
}

/** Summarizes how the placement differs from one replica on any computer. */
export function describePlacement(draft: Draft): string {
  const near = splitList(draft.near);
  const apart = splitList(draft.apart);
  const parts = [
    draft.replicas === 1 ? "one copy" : `${draft.replicas} copies`,
    near.length > 0 ? `same computer as ${near.join(" and ")}` : "",
    apart.length > 0 ? `different computer from ${apart.join(" and ")}` : "",
    draft.os === "" && draft.labels.trim() === "" ? "" : "on matching computers",
    draft.class === "majority_only" ? "larger side only" : "",
    draft.class === "exclusive" ? "exclusive" : "",
    keepsState(draft) ? "state saved" : "",
    keepsData(draft) ? "data kept" : "",
  ].filter((part) => part !== "");
  return parts.length === 1 ? `${parts.join()}, on any computer` : parts.join(", ");
}

function runtime(draft: Draft): SpecDraft["runtime"] {
  const env = Object.fromEntries(filled(draft.variables).map(({ key, value }) => [key, value]));
  const confinement = confinementField(draft.confinement);
  switch (draft.template) {
    case "echo":
    case "counter":
    case "ticker":
    case "bidder":
    case "delegate":
      return { kind: "builtin", agent: draft.template };
    case "endpoint": {
      const url = draft.url.trim();
      return { kind: "endpoint", port: draft.endpointPort, ...(url === "" ? {} : { url }) };
    }
    case "container": {
      const volumes = filled(draft.volumes).map(({ key, value }) => `${key}:${value.trim()}`);
      const external = draft.volumes.filter((row) => isNamedVolume(row) && row.isExternal);
      const secrets = filled(draft.secrets).map(({ key }) => key);
      return containerRuntime(
        { image: draft.image.trim(), command: splitCommand(draft.command), env, secrets, volumes },
        [...new Set(external.map(({ key }) => key.trim()))].sort(),
      );
    }
    case "web":
    case "mcp":
    case "program": {
      const folder = draft.folder.trim();
      return {
        kind: "program",
        command: splitCommand(draft.command),
        env,
        // With a working directory, the program would not find the files, which are written to
        // another folder.
        files: folder === "" ? [...draft.files] : [],
        stdio: draft.stdio,
        ...(folder === "" ? {} : { folder }),
        ...(folder === "" && draft.tree !== "" ? { tree: draft.tree } : {}),
        ...confinement,
      };
    }
  }
}

/** Splits a list at whitespace and commas. */
export function splitList(text: string): string[] {
  return text.split(/[\s,]+/).filter((item) => item !== "");
}

/** Splits a command as a shell does: whitespace separates, quotes group, a backslash escapes. */
export function splitCommand(text: string): string[] {
  const parts: string[] = [];
  let part: string | undefined;
  let quote: string | undefined;
  for (let i = 0; i < text.length; i += 1) {
    const c = text.charAt(i);
    if (c === "\\" && quote !== "'" && i + 1 < text.length) part = (part ?? "") + text.charAt(++i);
    else if (c === quote) quote = undefined;
    else if (quote === undefined && (c === '"' || c === "'")) {
      quote = c;
      part ??= "";
    } else if (quote === undefined && /\s/.test(c)) {
      if (part !== undefined) parts.push(part);
      part = undefined;
    } else part = (part ?? "") + c;
  }
  return part === undefined ? parts : [...parts, part];
}

export function base64(bytes: Uint8Array): string {
  let text = "";
  for (let offset = 0; offset < bytes.length; offset += 32_768) {
    text += String.fromCharCode(...bytes.subarray(offset, offset + 32_768));
  }
  return btoa(text);
}

/** Returns the decoded size of a base64 text in bytes, without decoding. */
export function decodedSize(contents: string): number {
  return Math.floor((contents.replace(/=+$/, "").length * 3) / 4);
}
