// Test of a failover: an agent runs on the next computer for some seconds, and returns.

import type { AgentView } from "$lib/ipc/bindings";

import { cluster } from "./cluster.svelte";
import { ask, pinOf, notifyError } from "./commands";
import { notify } from "./notices.svelte";

export type FailoverTest = {
  agent: string;
  /** Computer that the agent moves to, or runs on. */
  to: string;
  phase: "leaving" | "away" | "returning";
};

/** Long enough to open the address of a service and to read its page. */
const STAY_MS = 10_000;
/** Timeout of a move. A web service has a minute to start. */
const TIMEOUT_MS = 75_000;
/** Time after which an agent that runs on another node counts as not moving. */
const SETTLED_MS = 5_000;
const LOOK_MS = 250;

let current = $state.raw<FailoverTest>();

/** Test that is in progress; one at a time. */
export const failoverTest = (): FailoverTest | undefined => current;

/** Returns the progress of an agent's move to `to`. */
export function progressOf(
  agent: Pick<AgentView, "node" | "phase" | "moving_to"> | undefined,
  to: string,
): "there" | "moving" | "elsewhere" {
  if (agent?.phase !== "running" || agent.moving_to !== undefined) return "moving";
  return agent.node === to ? "there" : "elsewhere";
}

/** Moves an agent to `to` for a test, and back. */
export async function testFailover(agent: string, to: string): Promise<void> {
  const [home, pin] = [cluster.agent(agent)?.node ?? null, pinOf(agent)];
  if (current !== undefined || home === null || pin === undefined) return;
  const [there, here] = [cluster.nodeName(to), cluster.nodeName(home)];
  current = { agent, to, phase: "leaving" };
  // Closing the page would leave the agent on the other computer.
  const warn = (event: Event): void => event.preventDefault();
  // The agent stays where it runs, and moves on if that computer is lost.
  const release = (): void => void ask("agent.move", { name: agent, to: pin });
  addEventListener("beforeunload", warn);
  addEventListener("pagehide", release);
  if (await move(agent, to)) {
    const ran = await arrives(agent, to);
    if (ran) {
      current = { agent, to, phase: "away" };
      await pause(STAY_MS);
    }
    current = { agent, to: home, phase: "returning" };
    const isBack = (await move(agent, home)) && (await arrives(agent, home));
    // Restores the preference. The agent stays where it runs.
    await move(agent, pin);
    if (!ran) notify("bad", `${agent} did not run on ${there}. Its activity has the reason.`);
    else if (isBack) notify("ok", `${agent} ran on ${there}, and is back on ${here}`);
    else notify("bad", `${agent} ran on ${there}, but did not return to ${here}`);
  }
  removeEventListener("beforeunload", warn);
  removeEventListener("pagehide", release);
  current = undefined;
}

async function move(name: string, to: string | null): Promise<boolean> {
  const result = await ask("agent.move", { name, to });
  if (!result.ok) notifyError(result);
  return result.ok;
}

/** Waits for the end of a move; true if the agent runs on `to`. */
async function arrives(name: string, to: string): Promise<boolean> {
  const end = Date.now() + TIMEOUT_MS;
  let settled = Date.now() + SETTLED_MS;
  while (Date.now() < Math.min(end, settled)) {
    const progress = progressOf(cluster.agent(name), to);
    if (progress === "there") return true;
    if (progress === "moving") settled = Date.now() + SETTLED_MS;
    await pause(LOOK_MS);
  }
  return false;
}

const pause = (ms: number): Promise<void> =>
  new Promise((done) => {
    setTimeout(done, ms);
  });
