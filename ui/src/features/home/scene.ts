// State of the picture that all cards share.

import type { Snippet } from "svelte";

import type { AgentView } from "$lib/ipc/bindings";

import type { Move } from "./moves";

export type Scene = {
  /** Recent moves, by the name of the agent. */
  readonly moves: ReadonlyMap<string, Move>;
  /** Computer for which the picture shows where the agents would go. */
  readonly pointed: string | undefined;
  /** Name of the dragged agent. */
  readonly dragged: string | undefined;
  /** Computer that would accept the dragged agent. */
  readonly dropTarget: string | undefined;
  /** True if the user may move agents, and a second computer exists. */
  readonly canMove: boolean;
  readonly isPhone: boolean;
  /** Range of the strips in words, such as "7 d"; undefined without strips. */
  readonly range: string | undefined;
  readonly icon: Snippet<[agent: AgentView, isSmall: boolean]>;
  readonly uptime: Snippet<[AgentView]>;
  /** Shows the stacks that can be adopted. */
  showFound: () => void;
  point: (node: string | undefined) => void;
  grab: (press: PointerEvent, agent: AgentView) => void;
  askToMove: (name: string) => void;
};
