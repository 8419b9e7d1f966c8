// Confirmation of changes to agents while this computer is away from its home network.

import type { CommandName } from "$lib/ipc/protocol";

import { cluster } from "./cluster.svelte";

const AGENT_CHANGES: readonly CommandName[] = [
  "agent.start",
  "agent.stop",
  "agent.resume",
  "agent.restart",
  "agent.move",
  "agent.rollback",
  "agent.decide",
  "agent.remove",
];

/**
 * Returns `true` if the agent may run on a node that this computer cannot reach: this computer is
 * away, reaches no member at home, and sees the agent on no node.
 */
function mayRunAtHome(name: string): boolean {
  const liveNodes = cluster.nodes.filter((node) => node.state === "alive");
  const reachesHome =
    liveNodes.length === cluster.nodes.length || liveNodes.some((node) => node.away !== true);
  return (
    cluster.status?.away === true &&
    !reachesHome &&
    cluster.agents.some(
      (agent) => agent.node === null && (agent.id === name || agent.replica_of === name),
    )
  );
}

class AwayQuestion {
  /** Agent whose change awaits confirmation. */
  agent = $state<string>();

  #resolve: ((confirmed: boolean) => void) | undefined;

  /** Returns the user's answer; undefined if the command needs no confirmation. */
  ask(command: CommandName, args: unknown): Promise<boolean> | undefined {
    if (!AGENT_CHANGES.includes(command)) return undefined;
    const { name, spec } = args as { name?: string; spec?: { name: string } };
    const agent = name ?? spec?.name;
    if (agent === undefined || !mayRunAtHome(agent)) return undefined;
    this.answer(false);
    this.agent = agent;
    return new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  answer(confirmed: boolean): void {
    this.agent = undefined;
    this.#resolve?.(confirmed);
    this.#resolve = undefined;
  }
}

export const awayQuestion = new AwayQuestion();
