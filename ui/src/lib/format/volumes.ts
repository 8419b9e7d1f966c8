// External volumes and mounted folders. They stay on their computer when an agent moves.

import type {
  AgentSpec,
  AgentView,
  EventRecord,
  PlacementStrategy,
  UnprotectedLocation,
} from "$lib/ipc/bindings";

import { localVolumes } from "./project";

type Agent = Pick<AgentView, "id" | "runtime" | "node" | "pin" | "unprotected">;

/** Container with volumes. `isCertain` is false if it is not known to have used the computer. */
export type LeftVolumes = { agent: string; volumes: string; isCertain: boolean };

/** Files that every computer has. */
const COMMON_FILES = ["/etc/localtime", "/etc/timezone"];

const PLACE_NOUNS = {
  path: "the folder",
  volume: "the volume",
  excluded: "the excluded files",
  link: "the files behind the link",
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

/** Returns the warning for a move of `agents`; an empty text if none of them has volumes. */
export function moveWarning(agents: readonly Agent[]): string {
  return agents
    .filter((agent) => describeVolumes(agent) !== "")
    .map((agent) => `${agent.id} moves without the data in ${describeVolumes(agent)}.`)
    .map((text) => `${text} That data stays behind.`)
    .join(" ");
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
