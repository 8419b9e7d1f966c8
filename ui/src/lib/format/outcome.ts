// Outcome of an action on an agent, as far as the state of the agent shows it.

import type { AgentView } from "$lib/ipc/bindings";

import { exitCause } from "./agent";

/** End of an action. `warn` means that it has neither succeeded nor failed so far. */
export type Outcome = { tone: "ok" | "warn" | "bad"; text: string };

/** Outcome that counts once it has lasted for `holdMs`. */
export type Verdict = Outcome & {
  holdMs: number;
  /** Instance whose last output explains the outcome. */
  crashed?: string;
};

/** State that an action should bring about. After a change, a stopped agent stays stopped. */
export type Goal =
  | { kind: "start" | "restart" | "stop" }
  | { kind: "move"; to: string }
  | { kind: "change"; done: string };

/** A program without a health check counts as running at once, even if its first line crashes. */
const TRIAL_MS = 2_000;
/** Time in which a command reaches the computer of the agent, also if one has just been lost. */
const PATIENCE_MS = 15_000;

const succeeded = (text: string, holdMs = 0): Verdict => ({ tone: "ok", text, holdMs });
const stalled = (text: string): Verdict => ({ tone: "warn", text, holdMs: PATIENCE_MS });

/** Instances of an agent, which are several for one with replicas. */
export type Observation = {
  name: string;
  before: readonly AgentView[];
  now: readonly AgentView[];
  nodeName: (id: string) => string;
};

/** Returns the verdict on an action; undefined while the action makes progress. */
export function judge(goal: Goal, observation: Observation): Verdict | undefined {
  const { name, before, now, nodeName } = observation;
  if (now.length === 0) return stalled(`${name} no longer exists`);
  if (goal.kind === "stop") return judgeStop(observation);

  const wanted = now.filter((agent) => agent.should_run || agent.phase === "finished");
  if (wanted.length === 0) {
    if (goal.kind === "change") return succeeded(`${goal.done}. ${name} stays stopped.`);
    if (goal.kind === "move") return succeeded(`${name} will start on ${nodeName(goal.to)}`);
    return stalled(`${name} is stopped`);
  }

  const earlier = (agent: AgentView) => before.find(({ id }) => id === agent.id);
  const obstacles = wanted.flatMap((agent) => findObstacle(agent, earlier(agent)) ?? []);
  const obstacle = obstacles.find(({ tone }) => tone === "bad") ?? obstacles[0];
  if (obstacle !== undefined) {
    const prefix = goal.kind === "change" ? `${goal.done}, but ` : "";
    return { ...obstacle, text: prefix + obstacle.text };
  }

  const hasSettled = ({ phase, moving_to }: AgentView) =>
    phase === "finished" || (phase === "running" && moving_to === undefined);
  if (!wanted.every(hasSettled)) return undefined;

  const computers = [...new Set(wanted.map(({ node }) => nodeName(node ?? "")))].join(", ");
  if (goal.kind === "change") return succeeded(goal.done, TRIAL_MS);
  if (goal.kind === "move" && wanted.some(({ node }) => node !== goal.to)) {
    return stalled(`${name} has not moved yet, and is still on ${computers}`);
  }
  if (goal.kind === "restart" && wanted.some((agent) => agent.since === earlier(agent)?.since)) {
    return stalled(`${name} has not restarted yet`);
  }
  if (wanted.every(({ phase }) => phase === "finished")) {
    return succeeded(`${name} ran and has finished`, TRIAL_MS);
  }

  const isOnTrial =
    goal.kind === "move" &&
    before.some(
      ({ id, node, runtime }) => id === name && node !== goal.to && runtime.kind !== "builtin",
    );
  const caveat = isOnTrial ? ". Crashes in the first minute can still undo the move." : "";
  return succeeded(`${name} is running on ${computers}${caveat}`, TRIAL_MS);
}

function judgeStop({ name, before, now }: Observation): Verdict | undefined {
  if (now.some(({ phase }) => phase === "stopping")) return undefined;

  const isActive = ({ phase }: AgentView) => ![null, "finished", "failed"].includes(phase);
  if (now.some(isActive)) return stalled(`${name} has not stopped yet`);

  if (before.some(({ health }) => health === "waiting")) {
    return succeeded(
      `${name} is set to stop. A computer that is offline stops it when it reconnects.`,
    );
  }
  return succeeded(`Stopped ${name}`);
}

/** Returns what keeps an instance from running. An exit from before the action is no crash. */
function findObstacle(agent: AgentView, before: AgentView | undefined): Verdict | undefined {
  const { id, phase, health, health_note: note, last_exit: exit } = agent;

  if (exit !== null && agent.last_exit_at !== before?.last_exit_at) {
    const isClean = exit.reason.kind === "exited" && exit.reason.code === 0;
    const hasCrashed = phase === "finished" ? !isClean : phase === "failed" || agent.restarts > 0;
    if (hasCrashed) {
      return {
        tone: "bad",
        text: `${id} failed: ${exitCause(exit.reason)}`,
        holdMs: TRIAL_MS,
        crashed: id,
      };
    }
  }

  if (health === "unhealthy") {
    return { tone: "bad", text: `${id} ${note ?? "is unhealthy"}`, holdMs: PATIENCE_MS };
  }
  if (health === "waiting") {
    return stalled(`${id} is waiting: ${agent.waiting.join("; ") || (note ?? "no computer yet")}`);
  }
  return undefined;
}
