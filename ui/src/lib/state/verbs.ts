// Actions on one agent or one node, such as "Stop greeter".

import { canStop, isIdle, pinSentence, restartEffect, stopEffect } from "$lib/format/agent";
import { canWake, cordonEffect } from "$lib/format/node";
import { pluralize } from "$lib/format/number";
import type { CommandLineId } from "$lib/format/shell";

import { adminReason } from "./actions";
import { cluster } from "./cluster.svelte";
import {
  cordonNode,
  drainNode,
  moveAgent,
  moveWarningOf,
  restartAgent,
  resumeAgent,
  stopAgent,
  wakeNode,
} from "./commands";
import { go } from "./route.svelte";

export type VerbAction = {
  /** Effect, which the user confirms. An action without an effect only opens a page. */
  effect?: string;
  /** Reason why the action is disabled. */
  reason?: string | null;
  run: () => void;
};

export type Verb = {
  id: CommandLineId;
  /** Start of the title; the name of the object follows. */
  label: string;
  /** Search terms. */
  keywords: readonly string[];
  on: "agent" | "node";
  act: (id: string) => VerbAction;
  /** Acts with a node as destination, as in "Move greeter to attic". */
  actTo?: (id: string, node: string) => VerbAction;
};

const DRAIN_MINUTES = 10;

/** Opens a tab of the agent's page. */
const openAgentTab =
  (tab: "overview" | "logs" | "try" | "terminal") =>
  (id: string): VerbAction => ({ run: () => go({ page: "agents", id, query: { tab } }) });

/** Returns the reason "not running" if the agent is idle, or null. */
function idleReason(name: string): string | null {
  const agent = cluster.agent(name);
  return agent !== undefined && isIdle(agent) ? `${name} is not running.` : null;
}

function stopReason(name: string): string | null {
  const agent = cluster.agent(name);
  return agent !== undefined && canStop(agent) ? null : idleReason(name);
}

function cordonAction(id: string, on: boolean): VerbAction {
  const name = cluster.nodeName(id);
  const cordoned = cluster.nodeById.get(id)?.scheduling?.cordoned ?? false;
  const noChangeReason =
    cordoned === on ? `${name} already takes ${on ? "no " : ""}new agents.` : null;
  return {
    effect: cordonEffect(name, on),
    reason: adminReason() ?? noChangeReason,
    run: () => void cordonNode(id, on, name),
  };
}

export const VERBS: readonly Verb[] = [
  {
    id: "agent.stop",
    label: "Stop",
    keywords: ["stop", "halt", "end", "pause", "suspend"],
    on: "agent",
    act: (name) => ({
      effect: stopEffect(name),
      reason: adminReason() ?? stopReason(name),
      run: () => void stopAgent(name),
    }),
  },
  {
    id: "agent.resume",
    label: "Resume",
    keywords: ["resume", "start", "continue", "unpause"],
    on: "agent",
    act: (name) => ({
      effect: `Starts ${name} again, with its state.`,
      reason: adminReason() ?? (idleReason(name) === null ? `${name} is running.` : null),
      run: () => void resumeAgent(name),
    }),
  },
  {
    id: "agent.restart",
    label: "Restart",
    keywords: ["restart", "start", "reset"],
    on: "agent",
    act: (name) => ({
      effect: restartEffect(name),
      reason: adminReason(),
      run: () => void restartAgent(name),
    }),
  },
  {
    id: "agent.move",
    label: "Move",
    keywords: ["move", "migrate", "pin"],
    on: "agent",
    act: openAgentTab("overview"),
    actTo: (name, node) => ({
      effect: `${name}: ${pinSentence(cluster.nodeName(node))} ${moveWarningOf(name)}`.trim(),
      reason: adminReason(),
      run: () => void moveAgent(name, node),
    }),
  },
  {
    id: "agent.remove",
    label: "Remove",
    keywords: ["remove", "delete"],
    on: "agent",
    act: openAgentTab("overview"),
  },
  {
    id: "agent.call",
    label: "Call",
    keywords: ["call", "send", "test"],
    on: "agent",
    act: openAgentTab("try"),
  },
  {
    id: "agent.logs",
    label: "Logs of",
    keywords: ["logs", "log", "output"],
    on: "agent",
    act: openAgentTab("logs"),
  },
  {
    id: "exec.open",
    label: "Terminal in",
    keywords: ["terminal", "shell", "exec", "ssh"],
    on: "agent",
    act: openAgentTab("terminal"),
  },
  {
    id: "node.cordon",
    label: "Take no new agents on",
    keywords: ["close", "cordon", "freeze", "pause"],
    on: "node",
    act: (id) => cordonAction(id, true),
  },
  {
    id: "node.uncordon",
    label: "Take agents again on",
    keywords: ["reopen", "uncordon", "unfreeze", "resume"],
    on: "node",
    act: (id) => cordonAction(id, false),
  },
  {
    id: "node.drain",
    label: "Move agents off",
    keywords: ["empty", "drain", "evacuate", "retire"],
    on: "node",
    act: (id) => {
      const name = cluster.nodeName(id);
      const agents = pluralize(cluster.nodeById.get(id)?.agents ?? 0, "agent");
      return {
        effect: `Moves ${agents} off ${name} within ${DRAIN_MINUTES} minutes. It takes no new ones until you allow them again.`,
        reason: adminReason(),
        run: () => void drainNode(id, DRAIN_MINUTES * 60_000, name),
      };
    },
  },
  {
    id: "node.wake",
    label: "Wake",
    keywords: ["wake", "boot"],
    on: "node",
    act: (id) => {
      const node = cluster.nodeById.get(id);
      const name = cluster.nodeName(id);
      const isDown = node !== undefined && canWake(node.state);
      return {
        effect: `Sends ${name} a wake-up signal.`,
        reason: adminReason() ?? (isDown ? null : `${name} is up, or was shut down.`),
        run: () => void wakeNode(id, name),
      };
    },
  },
  {
    id: "member.revoke",
    label: "Remove",
    keywords: ["remove", "revoke", "evict", "lost", "stolen"],
    on: "node",
    act: () => ({ run: () => go({ page: "computers", query: { view: "membership" } }) }),
  },
];
