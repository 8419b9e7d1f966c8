// Folds the agents of a call graph into as many cards as a reader can take in.

import type { CallEdge, CallGraphAgent } from "$lib/ipc/bindings";
import { pluralize } from "$lib/format/number";
import { groupBy } from "$lib/format/text";

import { byName, layersOf, type Link, linkId } from "./layout";
import { meanOf, OUTSIDERS, sourceId, totalOf, type Totals } from "./stats";

/** One agent, a group of agents, or a kind of outside caller. */
export type Card = {
  id: string;
  title: string;
  /** Names of the agents, or the id of the outside caller. */
  members: string[];
  nodes: string[];
  isCalled: boolean;
  /** Received calls, or the made calls of a card that is never called. */
  totals: Totals;
  ownUs: number | null;
};

export type Flow = Link & { totals: Totals };

/** Number of agents up to which each has a card. */
export const MAX_CARDS = 16;
/** Number of layers by which unrelated agents are folded; deeper layers join the last. */
const FOLDED_LAYERS = 4;

export const linkOf = ({ from, to }: CallEdge): Link => ({ from: sourceId(from), to });

/** Returns the cards at the ends of `edges`, and the calls between them. `pinned` never fold. */
export function fold(
  edges: readonly CallEdge[],
  allAgents: readonly CallGraphAgent[],
  pinned: ReadonlySet<string>,
): { cards: Map<string, Card>; flows: Flow[] } {
  const links = edges.map(linkOf);
  const names = new Set(links.flatMap(({ from, to }) => [from, to]));
  const agents = allAgents.filter(({ name }) => names.has(name));
  const groups = agents.length > MAX_CARDS ? groupsOf(agents, links, pinned) : undefined;
  const cardId = (name: string) => groups?.get(name) ?? name;

  const cardLink = ({ from, to }: CallEdge) => ({ from: cardId(sourceId(from)), to: cardId(to) });
  const flows = [...groupBy(edges, (edge) => linkId(cardLink(edge))).values()].map((parts) => ({
    ...cardLink(parts[0]),
    totals: totalOf(parts.map(({ stats }) => stats)),
  }));

  const agentsByCard = groupBy(agents, ({ name }) => cardId(name));
  const edgesByCard = groupBy(edges, (edge) => cardLink(edge).from);
  const cards = [...groupBy(names, cardId)].map(([id, members]) =>
    cardOf(id, members, agentsByCard.get(id) ?? [], edgesByCard.get(id) ?? []),
  );
  return { cards: new Map(cards.map((card) => [card.id, card])), flows };
}

/** Returns the id of the group of each folded agent: `FAMILY*`, or `*LAYER` for the rest. */
function groupsOf(
  agents: readonly CallGraphAgent[],
  links: readonly Link[],
  pinned: ReadonlySet<string>,
): Map<string, string> {
  const foldable = agents.filter(({ name }) => !pinned.has(name));
  const ends = groupBy(
    links.flatMap(({ from, to }) => [from, to]),
    (name) => name,
  );

  // The number of links ranks a family, because a rank by rate would reshuffle the map.
  const ranked = [...groupBy(foldable, familyOf)]
    .map(([family, members]) => ({
      family,
      degree: members.reduce((sum, { name }) => sum + (ends.get(name)?.length ?? 0), 0),
    }))
    .toSorted((a, b) => b.degree - a.degree || byName(a.family, b.family));
  // Families that tie at the limit all fold, so that only hubs stand out.
  const limit = ranked.length > MAX_CARDS ? (ranked[MAX_CARDS / 2]?.degree ?? 0) : 0;
  const kept = new Set(ranked.filter(({ degree }) => degree > limit).map(({ family }) => family));

  const layers = layersOf(links);
  const groups = groupBy(foldable, (agent) =>
    kept.has(familyOf(agent))
      ? `${familyOf(agent)}*`
      : `*${Math.min(layers.get(agent.name) ?? 0, FOLDED_LAYERS - 1)}`,
  );
  return new Map(
    [...groups].flatMap(([id, members]) =>
      members.length > 1 ? members.map(({ name }) => [name, id] as const) : [],
    ),
  );
}

/** Returns the service of a replica, or else the first word of the name. */
const familyOf = ({ name, replica_of }: CallGraphAgent): string =>
  replica_of ?? name.replace(/(?<=.)([-_.].*|\d+)$/u, "");

function cardOf(
  id: string,
  members: readonly string[],
  agents: readonly CallGraphAgent[],
  outgoing: readonly CallEdge[],
): Card {
  const received = totalOf(agents.map((agent) => agent.received));
  const isCalled = received.calls + received.pending > 0;
  const nodes = [
    ...agents.flatMap(({ node }) => node ?? []),
    ...outgoing.flatMap(({ from }) => (from.kind === "agent" ? [] : from.node)),
  ];

  return {
    id,
    title: id.startsWith("*")
      ? pluralize(members.length, "agent")
      : (OUTSIDERS.get(id) ?? id.replace("*", ` × ${members.length}`)),
    members: members.toSorted(byName),
    nodes: [...new Set(nodes)],
    isCalled,
    totals: isCalled ? received : totalOf(outgoing.map(({ stats }) => stats)),
    ownUs: meanOf(agents.map((agent) => [agent.own_us, agent.received])),
  };
}
