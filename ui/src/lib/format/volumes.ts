// External volumes and mounted folders. They stay on their computer when an agent moves.

import type {
  AgentSpec,
  AgentView,
  EventRecord,
  PlacementStrategy,
  UnprotectedLocation,
} from "$lib/ipc/bindings";

import { localVolumes } from "./project";

type Agent = Pick<AgentView, "id" | "runtime" | "node" | "pin" | "unprotected" | "tied_to">;

/** Container with volumes. `isCertain` is false if it is not known to have used the computer. */
export type LeftVolumes = { agent: string; volumes: string; isCertain: boolean };

/** Files that every computer has. */
const COMMON_FILES = ["/etc/localtime", "/etc/timezone"];

/** Maximum number of tied stacks that a warning names. */
const MAX_NAMES = 3;

const PLACE_NOUNS = {
  path: "the folder",
  volume: "the volume",
  excluded: "the excluded files",
  link: "the files behind the link",
  stack: "the data in the stack",
} as const satisfies Record<UnprotectedLocation["kind"], string>;

const isLocal = ({ kind }: UnprotectedLocation): boolean => kind !== "excluded";

/** Lists places that have no snapshots, for a sentence. */
export const describePlaces = (places: readonly UnprotectedLocation[]): string =>
  places.map(({ kind, name }) => `${PLACE_NOUNS[kind]} ${name}`).join(", ");

/** Returns the strategy in effect: an agent stays with the folders and volumes that it writes. */
export function strategyOf(
  placement: Pick<AgentSpec["placement"], "strategy" | "shared_folders">,
  places: readonly UnprotectedLocation[] = [],
  runtime?: AgentSpec["runtime"],
): PlacementStrategy {
  const isBound =
    runtime?.kind === "project" && runtime.mounts
      ? localVolumes(runtime).length > 0
      : places.some(({ kind }) => kind === "path" || kind === "volume");
  const mounts = runtime?.kind === "project" ? Object.values(runtime.mounts ?? {}) : [];
  const isSplit = runtime?.kind === "project" && runtime.home_services !== undefined;
  if (!isSplit && mounts.some(({ reason }) => reason === "own_engine")) return "pinned";
  return placement.shared_folders !== true && isBound ? "pinned" : placement.strategy;
}

/** Names the volumes and mounted folders of an agent; an empty text if it has none. */
export function describeVolumes({ runtime, unprotected = [] }: Agent): string {
  if (runtime.kind !== "project") return describePlaces(unprotected.filter(isLocal));
  return localVolumes(runtime)
    .filter((source) => !COMMON_FILES.includes(source))
    .map((source) => `the ${/[/\\]/u.test(source) ? "folder" : "volume"} ${source}`)
    .join(", ");
}

/** Says that a stack takes its group along; an empty text if it can move alone. */
export function groupWarning({ id, tied_to: others = [] }: Agent): string {
  if (others.length === 0) return "";
  const names = others.length > MAX_NAMES ? `${String(others.length)} stacks` : others.join(", ");
  return `${id} shares a network or a folder with ${names}, so all stacks of its computer move with it, and restart. Stacks that can't move stay behind.`;
}

/** Returns the warning for a move of `agents`; an empty text if none has volumes or a tie. */
export function moveWarning(agents: readonly Agent[]): string {
  const group = agents.map(groupWarning).find((text) => text !== "");
  const volumes = agents
    .filter((agent) => describeVolumes(agent) !== "")
    .map((agent) => `${agent.id} moves without the data in ${describeVolumes(agent)}.`)
    .map((text) => `${text} That data stays behind.`);
  const services = agents.flatMap(({ id, runtime, node }) =>
    runtime.kind === "project" && runtime.home_services && runtime.home === node
      ? [`On another computer, ${id} runs without ${runtime.home_services.join(", ")}.`]
      : [],
  );
  return [...(group ? [group] : []), ...services, ...volumes].join(" ");
}

/** Returns every container with volumes, because the events may not show all that ran on `node`. */
export function leftVolumes(
  agents: readonly Agent[],
  events: readonly Pick<EventRecord, "payload">[],
  node: string,
): LeftVolumes[] {
  const movedAway = new Set(
    events.flatMap(({ payload }) =>
      payload.kind === "agent_moved" && payload.from === node ? [payload.name] : [],
    ),
  );
  return agents
    .map((agent) => ({
      agent: agent.id,
      volumes: describeVolumes(agent),
      isCertain: (agent.node ?? agent.pin) === node || movedAway.has(agent.id),
    }))
    .filter(({ volumes }) => volumes !== "");
}
