// Steps of a retirement, from the node's report of the things that still depend on a computer.

import type { Tone } from "$design/tone";
import type { EventRecord, RetirementObstacle, RetirementView } from "$lib/ipc/bindings";
import { pluralize } from "$lib/format/number";

export type RetirementStep = {
  title: string;
  state: keyof typeof STEP_STATES;
  detail: string;
  obstacles: RetirementObstacle[];
};

export const STEP_STATES = {
  done: { tone: "ok", label: "Done" },
  open: { tone: "idle", label: "Covey will do it" },
  running: { tone: "moving", label: "Under way" },
  blocked: { tone: "bad", label: "Needs you" },
} as const satisfies Record<string, { tone: Tone; label: string }>;

const MEMBERSHIP_KINDS = new Set(["member_revoked", "member_admitted", "cluster_entered"]);

/** Returns true if the last change of membership that `node` reported is its own retirement. */
export function isRetired(newestFirst: readonly EventRecord[], node: string): boolean {
  const change = newestFirst.find(
    ({ origin, payload }) => origin === node && MEMBERSHIP_KINDS.has(payload.kind),
  )?.payload;
  return change?.kind === "member_revoked" && change.node === node;
}

const MAX_NAMES = 6;

function listNames(names: readonly string[]): string {
  const rest = names.length - MAX_NAMES;
  return names.slice(0, MAX_NAMES).join(", ") + (rest > 0 ? ` and ${rest} more` : "");
}

/** Returns the steps in order. While the retirement runs, the first open step is under way. */
export function retirementSteps(view: RetirementView, isRunning: boolean): RetirementStep[] {
  const step = (title: string, kind: string, isOpen: boolean, detail: string): RetirementStep => {
    const obstacles = view.obstacles.filter((obstacle) => obstacle.kind === kind);
    const state = obstacles.length > 0 ? "blocked" : isOpen ? "open" : "done";
    return { title, state, detail: state === "blocked" ? "" : detail, obstacles };
  };
  const { agents, data, snapshots } = view;
  const steps = [
    step("Schedules", "schedule", false, "No schedule depends on it."),
    step("Admin role", "admin", false, "Another computer is an admin."),
    step(
      "Agents",
      "agent",
      agents.length > 0,
      agents.length > 0 ? `To move: ${listNames(agents)}.` : "No agent runs there.",
    ),
    step(
      "Data folders and their history",
      "data",
      data.length > 0 || agents.length > 0,
      data.length > 0
        ? `To copy: ${pluralize(snapshots, "snapshot")} of ${listNames(data)}.`
        : agents.length > 0
          ? "Checked again once the agents have moved."
          : "Every snapshot is on another computer.",
    ),
    step(
      "Removal from the cluster",
      "computer",
      true,
      "Covey does this last, and only if the steps above succeed.",
    ),
  ];
  const current = steps.find(({ state }) => state !== "done");
  if (isRunning && current?.state === "open") current.state = "running";
  return steps;
}
