// Slots of the dots around a node. An agent keeps its slot, so that dots never move.

export class Slots {
  readonly #byNode = new Map<string, { slots: Map<string, number>; used: Set<number> }>();

  /** Assigns a slot to each agent of `node`, and frees the slots of agents that left. */
  assign(node: string, agents: readonly string[]): ReadonlyMap<string, number> {
    const place = this.#byNode.get(node) ?? { slots: new Map<string, number>(), used: new Set() };
    this.#byNode.set(node, place);
    const here = new Set(agents);
    for (const [agent, slot] of place.slots) {
      if (here.has(agent)) continue;
      place.slots.delete(agent);
      place.used.delete(slot);
    }
    let free = 0;
    for (const agent of agents) {
      if (place.slots.has(agent)) continue;
      while (place.used.has(free)) free += 1;
      place.slots.set(agent, free);
      place.used.add(free);
    }
    return place.slots;
  }
}
