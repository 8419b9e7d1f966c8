// Plan of an import in plain words.

import { addressOf, type AgentAddress } from "$lib/format/agent";
import { pluralize } from "$lib/format/number";
import { joinList } from "$lib/format/text";
import type {
  AgentSpec,
  ImportAccess,
  ImportNeed,
  ImportNote,
  ImportOutcome,
  ImportPlan,
  ImportStep,
} from "$lib/ipc/bindings";

type Need<Kind> = Extract<ImportNeed, { kind: Kind }>;

/** Returns the needs of one kind, each once. */
export function needsOf<Kind extends ImportNeed["kind"]>(
  plan: ImportPlan | null | undefined,
  kind: Kind,
): Need<Kind>[] {
  const needs = (plan?.notes ?? []).flatMap(({ need }) => (need?.kind === kind ? [need] : []));
  const keyOf = (need: ImportNeed) => ("name" in need ? need.name : JSON.stringify(need));
  return [...new Map(needs.map((need) => [keyOf(need), need as Need<Kind>])).values()];
}

/** Returns the sentences of the notes of one kind. Notes that have a field are omitted. */
export function sentencesOf(plan: ImportPlan, kind: ImportNote["kind"]): string[] {
  return plan.notes.flatMap((note) => {
    const text = note.kind === kind ? noteText(note) : undefined;
    if (text === undefined) return [];
    const services = joinList(note.services).join("");
    return [
      services === "" ? text.charAt(0).toUpperCase() + text.slice(1) : `${services}: ${text}`,
    ];
  });
}

function noteText({ need, text }: ImportNote): string | undefined {
  switch (need?.kind) {
    case undefined:
      return text.replaceAll("`", "");
    case "profile":
      return `belongs to the profile ${need.name}`;
    case "image":
      return `Covey builds no images: ${need.name} has to be on a computer already`;
    case "compose_down":
      return "stop it in Docker Compose first, if it runs there: both would write the same files";
    case "variable":
    case "secret":
    case "folder":
      return undefined;
  }
}

/** Returns the image or the command of an agent. */
export function workloadOf({ runtime }: AgentSpec): string {
  if (runtime.kind === "project")
    return Object.values(runtime.services)
      .map(({ image }) => image)
      .join(", ");
  if (runtime.kind === "endpoint") return runtime.url ?? "";
  if (runtime.kind !== "program") return "";
  const [shell, option, line] = runtime.command;
  return shell === "sh" && option === "-c" ? (line ?? "") : runtime.command.join(" ");
}

/** Returns the addresses at which every computer reaches an agent. */
export function addressesOf({ name, ports }: AgentSpec): AgentAddress[] {
  const addresses = ports
    .flatMap((port) =>
      port.published
        ? [port, { ...port, protocol: "tcp" as const, number: port.published }]
        : [port],
    )
    .filter(({ protocol, number }) => protocol !== "tcp" || number !== null)
    .flatMap((port) => addressOf({ id: name, replica_of: null, ports: [port] }) ?? []);
  return [...new Map(addresses.map((address) => [address.host, address])).values()];
}

/** Describes where containers keep their data. `newFolders` are created at the start. */
export function dataOf({ runtime }: AgentSpec, newFolders: readonly string[]): string[] {
  if (runtime.kind !== "project") return [];
  const containers = Object.values(runtime.services);
  const volumes = [...new Set(containers.flatMap(({ volumes }) => volumes))];
  if (volumes.length === 0) return ["Keeps only the volumes that its images declare."];
  const follows = (source: string) =>
    !source.startsWith("/") && !runtime.external_volumes.includes(source);
  return volumes.map((volume) => {
    const [source = "", target = "", options = ""] = volume.split(":");
    const folder = newFolders.includes(source) ? `the new, empty folder ${source}` : source;
    const place = source.startsWith("/") ? folder : `the volume ${source}`;
    return options.split(",").includes("ro")
      ? `Reads ${target} from ${place}.`
      : `Keeps ${target} in ${place}, ${follows(source) ? "which moves with it" : "on this computer only"}.`;
  });
}

/** Describes one access of an agent. */
export function accessText(access: ImportAccess): string {
  const mode = "is_writable" in access && access.is_writable ? "reads and changes" : "reads";
  switch (access.kind) {
    case "user_files":
      return "all files of the user that runs Covey";
    case "path":
      return `${mode} ${access.path}`;
    case "volume":
      return `${mode} the volume ${access.name}`;
    case "command":
      return `runs ${access.line}`;
    case "port": {
      // The address assumes the default port; the agent's card has the real one.
      const address = access.address.startsWith("http:") ? "its web address" : access.address;
      return `opens ${address} on every computer${access.is_on_lan ? ", and to the local network" : ""}`;
    }
    case "privilege":
      return access.name;
    case "secret":
      return `the secret ${access.name}`;
    case "variable": {
      const source = access.source === null ? "" : ` from ${access.source}`;
      const storage = access.is_secret ? "as a secret" : "which every computer can read";
      return `${access.name}${source}, ${storage}`;
    }
  }
}

/** Returns `true` if the steps only add agents. */
export const isFirstStart = (changes: readonly ImportStep[]): boolean =>
  changes.every(({ subject, action }) => subject === "agent" && action === "add");

/** Sums up the `changes` among all `steps`, or their outcomes. */
export function summaryOf(
  steps: readonly ImportStep[],
  changes: readonly ImportStep[],
  outcomes: readonly ImportOutcome[] | undefined,
): string {
  if (steps.length === 0) return "The file has no service that can be started.";
  if (changes.length === 0) return "The cluster has all of it already.";
  const isFirst = isFirstStart(changes);
  const total = pluralize(changes.length, isFirst ? "agent" : "change");
  if (outcomes === undefined) {
    if (!isFirst) return `Covey applies ${total}. Nothing else restarts.`;
    return `Covey starts ${total}${changes.length === 1 ? "" : ", in this order"}.`;
  }
  const done = outcomes.filter(({ error }) => error === null).length;
  const part = done === changes.length ? total : `${done} of ${total}`;
  return `${part} ${isFirst ? "started" : "applied"}.`;
}

/** Texts of each action, before and after it was taken. */
const ACTIONS = {
  add: ["new", "added"],
  change: ["changes", "changed"],
  replace: ["changes", "changed"],
  keep: ["unchanged", "unchanged"],
  remove: ["is removed", "removed"],
} as const satisfies Record<ImportStep["action"], readonly [string, string]>;

/** Describes a step. Its `outcome` is undefined before the end, and null if it was not taken. */
export function stepText(
  { action }: ImportStep,
  outcome: ImportOutcome | null | undefined,
): string {
  const [planned, taken] = ACTIONS[action];
  if (outcome === undefined) return planned;
  return outcome === null ? "unchanged" : (outcome.error ?? taken);
}

/** Returns a file name for a pasted text, by which the node chooses the format. */
export const pastedName = (text: string): string =>
  text.trimStart().startsWith("{") ? "mcp.json" : "compose.yaml";
