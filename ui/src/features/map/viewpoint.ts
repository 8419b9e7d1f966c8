// The cluster as another member sees it.

import type { NodeLinks, NodeView, TrafficView } from "$lib/ipc/bindings";

/**
 * Returns the nodes as seen by the member that reported `links`, which takes the place of this
 * node.
 */
export function seenFrom(
  nodes: readonly NodeView[],
  { node: viewer, links }: NodeLinks,
): NodeView[] {
  const linksByNode = new Map(links.map((link) => [link.node, link]));
  return nodes.map((node) => {
    const view = linksByNode.get(node.id);
    return {
      ...node,
      this: node.id === viewer,
      state: view?.state ?? node.state,
      link: view?.link ?? null,
      seen_by: [],
    };
  });
}

export const trafficOf = ({ links }: NodeLinks): TrafficView[] =>
  links.map(({ node, sent_per_s, received_per_s }) => ({ id: node, sent_per_s, received_per_s }));
