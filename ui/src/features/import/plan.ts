// Plan of an import in plain words.

import { addressOf, type AgentAddress } from "$lib/format/agent";
import { joinList } from "$lib/format/text";
import type {
  AgentSpec,
  ImportAccess,
  ImportNeed,
  ImportNote,
  ImportPlan,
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
      // The note assumes the default port; the agent's card has the real address.
      return text
        .replaceAll("`", "")
        .replace(/ is now http:\/\/\S+\.localhost:\d+$/u, " is replaced by the address above");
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
  if (runtime.kind === "container") return runtime.image;
  if (runtime.kind !== "program") return "";
  const [shell, option, line] = runtime.command;
  return shell === "sh" && option === "-c" ? (line ?? "") : runtime.command.join(" ");
}

/** Returns the addresses at which every computer reaches an agent. */
export function addressesOf({ name, ports }: AgentSpec): AgentAddress[] {
  const addresses = ports.flatMap(
    (port) => addressOf({ id: name, replica_of: null, ports: [port] }) ?? [],
  );
  return [...new Map(addresses.map((address) => [address.host, address])).values()];
}

/** Describes where a container keeps its data. `newFolders` are created at the start. */
export function dataOf({ runtime }: AgentSpec, newFolders: readonly string[]): string[] {
  if (runtime.kind !== "container") return [];
  if (runtime.volumes.length === 0) return ["Keeps no data: its files end with the container."];
  return runtime.volumes.map((volume) => {
    const [source = "", target = "", options = ""] = volume.split(":");
    const folder = newFolders.includes(source) ? `the new, empty folder ${source}` : source;
    const place = source.startsWith("/") ? folder : `the volume ${source}`;
    return options.split(",").includes("ro")
      ? `Reads ${target} from ${place}.`
      : `Keeps ${target} in ${place}, on this computer only.`;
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
    case "port":
      // The address assumes the default port; the agent's card has the real one.
      return access.address.startsWith("http:")
        ? "opens its web address on every computer"
        : `opens ${access.address} on every computer`;
    case "secret":
      return `the secret ${access.name}`;
    case "variable": {
      const source = access.source === null ? "" : ` from ${access.source}`;
      const storage = access.is_secret ? "as a secret" : "which every computer can read";
      return `${access.name}${source}, ${storage}`;
    }
  }
}

/** Returns a file name for a pasted text, by which the node chooses the format. */
export const pastedName = (text: string): string =>
  text.trimStart().startsWith("{") ? "mcp.json" : "compose.yaml";
