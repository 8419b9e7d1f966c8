// Test of a failover: an agent runs on the next computer for some seconds, and returns.

import type { AgentView } from "$lib/ipc/bindings";

import { cluster } from "./cluster.svelte";
import { tryCommand, pinOf, notifyError } from "./commands";
import { notify } from "./notices.svelte";

export type FailoverTest = {
  agent: string;
  /** Computer that the agent moves to, or runs on. */
  to: string;
  phase: "leaving" | "away" | "returning";
};

/** Time that the agent stays on the target: long enough to open a service and read its page. */
const STAY_MS = 10_000;
/** Timeout of a move. A web service has a minute to start. */
const MOVE_TIMEOUT_MS = 75_000;
/**
 * Time after which a move counts as failed if the agent keeps running on a node that is not the
 * target.
 */
const STALL_TIMEOUT_MS = 5_000;
const POLL_MS = 250;

let activeTest = $state.raw<FailoverTest>();

/** Test that is in progress; one at a time. */
export const failoverTest = (): FailoverTest | undefined => activeTest;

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
  const [homeNode, pin] = [cluster.agent(agent)?.node ?? null, pinOf(agent)];
  if (activeTest !== undefined || homeNode === null || pin === undefined) return;
  const [targetName, homeName] = [cluster.nodeName(to), cluster.nodeName(homeNode)];
  activeTest = { agent, to, phase: "leaving" };
  // Closing the page would leave the agent on the other computer.
  const warnBeforeUnload = (event: Event): void => event.preventDefault();
  // If the page closes anyway, restore the agent's preferred node. The agent keeps running where it
  // is, and can fail over again.
  const restorePin = (): void => void tryCommand("agent.move", { name: agent, to: pin });
  addEventListener("beforeunload", warnBeforeUnload);
  addEventListener("pagehide", restorePin);
  if (await move(agent, to)) {
    const hasArrived = await waitForArrival(agent, to);
    if (hasArrived) {
      activeTest = { agent, to, phase: "away" };
      await sleep(STAY_MS);
    }
    activeTest = { agent, to: homeNode, phase: "returning" };
    const isBack = (await move(agent, homeNode)) && (await waitForArrival(agent, homeNode));
    // Restore the original preferred node, which the test moves have overwritten.
    await move(agent, pin);
    if (!hasArrived)
      notify("bad", `${agent} did not run on ${targetName}. See its Activity tab for the reason.`);
    else if (isBack) notify("ok", `${agent} ran on ${targetName}, and is back on ${homeName}`);
    else notify("bad", `${agent} ran on ${targetName}, but did not return to ${homeName}`);
  }
  removeEventListener("beforeunload", warnBeforeUnload);
  removeEventListener("pagehide", restorePin);
  activeTest = undefined;
}

async function move(name: string, to: string | null): Promise<boolean> {
  const result = await tryCommand("agent.move", { name, to });
  if (!result.ok) notifyError(result);
  return result.ok;
}

/** Waits for the end of a move; true if the agent runs on `to`. */
async function waitForArrival(name: string, to: string): Promise<boolean> {
  const deadline = Date.now() + MOVE_TIMEOUT_MS;
  let stallDeadline = Date.now() + STALL_TIMEOUT_MS;
  while (Date.now() < Math.min(deadline, stallDeadline)) {
    const progress = progressOf(cluster.agent(name), to);
    if (progress === "there") return true;
    if (progress === "moving") stallDeadline = Date.now() + STALL_TIMEOUT_MS;
    await sleep(POLL_MS);
  }
  return false;
}

const sleep = (ms: number): Promise<void> =>
  new Promise((resolve) => {
    setTimeout(resolve, ms);
  });
