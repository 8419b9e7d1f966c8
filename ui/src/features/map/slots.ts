// Slots of the dots around a node. An agent keeps its slot, so that dots never move.

export class Slots {
  readonly #byNode = new Map<string, { slots: Map<string, number>; used: Set<number> }>();

  /** Assigns a slot to each agent of `node`, and frees the slots of agents that left. */
  assign(node: string, agents: readonly string[]): ReadonlyMap<string, number> {
    const allocation = this.#byNode.get(node) ?? {
      slots: new Map<string, number>(),
      used: new Set(),
    };
    this.#byNode.set(node, allocation);
    const currentAgents = new Set(agents);
    for (const [agent, slot] of allocation.slots) {
      if (currentAgents.has(agent)) continue;
      allocation.slots.delete(agent);
      allocation.used.delete(slot);
    }
    let freeSlot = 0;
    for (const agent of agents) {
      if (allocation.slots.has(agent)) continue;
      while (allocation.used.has(freeSlot)) freeSlot += 1;
      allocation.slots.set(agent, freeSlot);
      allocation.used.add(freeSlot);
    }
    return allocation.slots;
  }
}
