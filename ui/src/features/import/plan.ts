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
export function sentencesOf(
  plan: { notes: readonly ImportNote[] },
  kind: ImportNote["kind"],
): string[] {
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
    case "folder":
      return text.replaceAll("`", "");
    case "profile":
      return `belongs to the profile ${need.name}`;
    case "image":
      return `Covey doesn't build images: ${need.name} has to be on a computer already`;
    case "variable":
    case "secret":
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
    case "variable":
      return `the variable ${access.name} that you supply`;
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
  if (changes.length === 0) return "Your cluster already matches this file.";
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

/** Words for a step of a stack: its button, its plan, and its outcome. */
const STACK_WORDS: Partial<Record<ImportStep["action"], readonly [string, string, string]>> = {
  add: ["Start", "starts", "has started"],
  change: ["Update", "updates", "is updated"],
  replace: ["Replace", "replaces", "is replaced"],
};
const ADOPTION_WORDS = ["Adopt", "adopts", "is adopted"] as const;

/** Returns the button and the summary for a plan that changes one stack, and nothing else. */
export function stackWordsOf(
  plan: ImportPlan | null,
  [step, ...others]: readonly ImportStep[],
  outcomes: readonly ImportOutcome[] | undefined,
): { label: string; summary: string } | undefined {
  const agent = plan?.agents.find(({ spec }) => spec.name === step?.name);
  const runtime = agent?.spec.runtime;
  const isStack = runtime?.kind === "project" && !runtime.standalone;
  const words = agent?.adoption ? ADOPTION_WORDS : step && STACK_WORDS[step.action];
  if (!step || !words || !isStack || others.length > 0) return undefined;

  const [button, planned, done] = words;
  const label = `${button} ${step.name}`;
  if (outcomes === undefined) {
    const isUpdate = words === STACK_WORDS.change;
    const effect = isUpdate
      ? " The changed services restart, or all if a mount with snapshots is added or removed."
      : "";
    return { label, summary: `Covey ${planned} the stack ${step.name}.${effect}` };
  }

  if (outcomes.some(isCancelled)) return { label, summary: "You cancelled the copy." };

  const hasFailed = outcomes.some(({ error }) => error !== null);
  const failure = `Covey could not ${button.toLowerCase()} ${step.name}.`;
  return { label, summary: hasFailed ? failure : `${step.name} ${done}.` };
}

/** Returns `true` for a step that has ended because a user cancelled the copy of its data. */
export const isCancelled = ({ error }: ImportOutcome): boolean =>
  error?.toLowerCase().includes("the copy was cancelled") ?? false;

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
