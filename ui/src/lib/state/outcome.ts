// Follows actions to their outcome. The reply to a command only says that Covey has accepted it.

import { exitCause } from "$lib/format/agent";
import { type Goal, judge, type Outcome, type Verdict } from "$lib/format/outcome";
import type { AgentView } from "$lib/ipc/bindings";
import { backend } from "$lib/ipc/client";

import { cluster } from "./cluster.svelte";
import { quoteLastOutput } from "./lastOutput";
import { dismiss, notify, showProgress } from "./notices.svelte";

/** Action whose outcome is known only after the reply. Create it before the command is sent. */
export type Operation<Reply = unknown> = {
  /** Object of the action. A later action on the same subject replaces this one. */
  subject: string;
  /** Text while the action is in progress, such as "Starting web". */
  progress: string;
  /** Returns the present verdict; undefined while the action makes progress. */
  check: (reply: Reply) => Promise<Verdict | undefined>;
};

const POLL_MS = 500;
/** Time after which the panel stops following: enough to download a large image. */
const FOLLOW_MS = 30 * 60_000;

/** Latest operation of each subject, with the id of its notice. */
const followed = new Map<string, { notice: number | undefined }>();
let tick: Promise<void> | undefined;
let agentsOfTick: Promise<AgentView[]> | undefined;

/** Waits for the next poll. All operations poll together, so that they share one list of agents. */
function nextTick(): Promise<void> {
  tick ??= new Promise((resolve) => {
    setTimeout(() => {
      tick = undefined;
      agentsOfTick = undefined;
      resolve();
    }, POLL_MS);
  });
  return tick;
}

/** Stops following the action on `subject`. */
export function abandon(subject: string): void {
  const notice = followed.get(subject)?.notice;
  if (notice !== undefined) dismiss(notice);
  followed.delete(subject);
}

/** Waits for the outcome of an accepted action; undefined if a later action has replaced it. */
export async function awaitOutcome<Reply>(
  { subject, progress, check }: Operation<Reply>,
  reply: Reply,
  notice?: number,
): Promise<Outcome | undefined> {
  const entry = { notice };
  abandon(subject);
  followed.set(subject, entry);

  let outcome: Outcome = { tone: "warn", text: `${progress} has no result yet` };
  let previous: Verdict | undefined;
  let heldMs = 0;
  // Polls are counted, because a clock would also count the sleep of a laptop.
  for (let elapsedMs = 0; elapsedMs < FOLLOW_MS; elapsedMs += POLL_MS) {
    await nextTick();
    // A failed read tells nothing about the action.
    const verdict = await check(reply).catch(() => undefined);
    if (followed.get(subject) !== entry) return undefined;

    heldMs = verdict?.tone === previous?.tone ? heldMs + POLL_MS : 0;
    previous = verdict;
    if (verdict !== undefined && heldMs >= verdict.holdMs) {
      const quote = verdict.crashed === undefined ? "" : await quoteLastOutput(verdict.crashed);
      if (followed.get(subject) !== entry) return undefined;
      outcome = { tone: verdict.tone, text: verdict.text + quote };
      break;
    }
  }

  abandon(subject);
  return outcome;
}

/** Shows an accepted action as in progress, and then its outcome. */
export async function reportOutcome<Reply>(
  operation: Operation<Reply>,
  reply: Reply,
  undo?: () => unknown,
): Promise<void> {
  const outcome = await awaitOutcome(operation, reply, showProgress(operation.progress, undo));
  if (outcome !== undefined) {
    notify(outcome.tone, outcome.text, outcome.tone === "bad" ? undefined : undo);
  }
}

const instancesOf = (agents: readonly AgentView[], name: string): AgentView[] =>
  agents
    .filter(({ id, replica_of }) => id === name || replica_of === name)
    .map((agent) => ({ ...agent }));

/** Reads the instances from the node, because the live rows may be older than the command. */
async function readInstances(name: string): Promise<AgentView[]> {
  agentsOfTick ??= backend().call("agent.list", {});
  return instancesOf(await agentsOfTick, name);
}

function pursue(name: string, progress: string, goal: Goal): Operation {
  const before = instancesOf(cluster.agents, name);
  const nodeName = (id: string) => cluster.nodeName(id);
  const check = async () => judge(goal, { name, before, now: await readInstances(name), nodeName });
  return { subject: name, progress, check };
}

export const starting = (name: string) => pursue(name, `Starting ${name}`, { kind: "start" });
export const stopping = (name: string) => pursue(name, `Stopping ${name}`, { kind: "stop" });
export const restarting = (name: string) => pursue(name, `Restarting ${name}`, { kind: "restart" });

/** Follows a change after which the agent has to run again, such as a restore. */
export const changing = (name: string, progress: string, done: string) =>
  pursue(name, progress, { kind: "change", done });

/** Follows a new version through its trial. */
export function updating(name: string, done: string): Operation {
  const change = changing(name, `Updating ${name}`, done);

  async function check(): Promise<Verdict | undefined> {
    const [latest] = await backend().call("agent.history", { name });
    if (latest?.state.kind === "failed") {
      const cause = latest.state.reason.replace(/ \(`covey [^`]*`\)/u, "");
      const text = `The change to ${name} failed and was rolled back: ${cause}`;
      return { tone: "bad", text, holdMs: 0, crashed: latest.state.instance };
    }

    const verdict = await change.check(null);
    if (latest?.state.kind !== "updating" || verdict?.tone === "warn") return verdict;

    const isOnTrial = (await readInstances(name)).some((agent) => agent.should_run);
    return isOnTrial ? undefined : verdict;
  }
  return { ...change, check };
}

/** Follows a move. After a failure the agent runs where it did, so only events show the cause. */
export function moving(name: string, to: string): Operation {
  const target = cluster.nodeName(to);
  const move = pursue(name, `Moving ${name} to ${target}`, { kind: "move", to });
  const ids = instancesOf(cluster.agents, name).map(({ id }) => id);
  const earlierEvents = new Set(cluster.recent.map(({ id }) => id));

  function findCause(): string | undefined {
    for (const { id, origin, payload } of cluster.recent) {
      if (earlierEvents.has(id)) continue;
      if (payload.kind === "hand_over_failed" && ids.includes(payload.name)) return payload.reason;

      const hasFailed = payload.kind === "agent_exited" && payload.next === "failed";
      if (hasFailed && origin === to && ids.includes(payload.name))
        return exitCause(payload.reason);
    }
    return undefined;
  }

  async function check(): Promise<Verdict | undefined> {
    const verdict = await move.check(null);
    const cause = verdict?.tone === "ok" ? undefined : findCause();
    if (cause === undefined) return verdict;
    return { tone: "bad", text: `${name} did not move to ${target}: ${cause}`, holdMs: 0 };
  }
  return { ...move, check };
}

/** Follows a run of a schedule that the user has started. */
export function runningNow(name: string): Operation<{ task: number }> {
  async function check({ task }: { task: number }): Promise<Verdict | undefined> {
    const schedules = await backend().call("schedule.list", {});
    const runs = schedules.find((schedule) => schedule.name === name)?.runs;
    if (runs === undefined) return { tone: "warn", text: `${name} was removed`, holdMs: 0 };

    const run = runs.find((run) => run.task === task);
    if (run?.state === "done") return { tone: "ok", text: `${name} has finished`, holdMs: 0 };
    if (run?.state !== "failed") return undefined;
    if (run.reason === "cancelled") return { tone: "ok", text: `${name} was cancelled`, holdMs: 0 };
    return { tone: "bad", text: `${name} failed: ${run.reason ?? "see its output"}`, holdMs: 0 };
  }
  return { subject: `schedule ${name}`, progress: `Running ${name}`, check };
}
