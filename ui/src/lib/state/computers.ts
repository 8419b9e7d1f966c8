// View of the page Computers.

import { cluster } from "./cluster.svelte";
import { route } from "./route.svelte";

export type ComputersView = "list" | "map" | "membership";

/** Number of computers from which the map is the default view. */
const MIN_NODES_FOR_MAP = 4;

export function computersView(): ComputersView {
  const requestedView = route().query["view"];
  if (requestedView === "list" || requestedView === "map" || requestedView === "membership")
    return requestedView;
  return cluster.nodes.length < MIN_NODES_FOR_MAP ? "list" : "map";
}
