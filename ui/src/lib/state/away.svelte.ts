// Confirmation of changes to agents while this computer is away from its home network.

import type { CommandName } from "$lib/ipc/protocol";

import { cluster } from "./cluster.svelte";

const CHANGES: readonly CommandName[] = [
  "agent.start",
  "agent.stop",
  "agent.resume",
  "agent.restart",
  "agent.move",
  "agent.remove",
];

/** Returns `true` if this computer is away, and sees the agent on no node. */
function isUnseen(name: string): boolean {
  const up = cluster.nodes.filter((node) => node.state === "alive");
  const inTouch = up.length === cluster.nodes.length || up.some((node) => node.away !== true);
  return (
    cluster.status?.away === true &&
    !inTouch &&
    cluster.agents.some(
      (agent) => agent.node === null && (agent.id === name || agent.replica_of === name),
    )
  );
}

class AwayQuestion {
  /** Agent whose change awaits confirmation. */
  agent = $state<string>();

  #answer: ((confirmed: boolean) => void) | undefined;

  /** Returns the user's answer; undefined if the command needs no confirmation. */
  ask(command: CommandName, args: unknown): Promise<boolean> | undefined {
    if (!CHANGES.includes(command)) return undefined;
    const { name, spec } = args as { name?: string; spec?: { name: string } };
    const agent = name ?? spec?.name;
    if (agent === undefined || !isUnseen(agent)) return undefined;
    this.answer(false);
    this.agent = agent;
    return new Promise((resolve) => {
      this.#answer = resolve;
    });
  }

  answer(confirmed: boolean): void {
    this.agent = undefined;
    this.#answer?.(confirmed);
    this.#answer = undefined;
  }
}

export const awayQuestion = new AwayQuestion();
