// View of the page Computers.

import { cluster } from "./cluster.svelte";
import { route } from "./route.svelte";

export type ComputersView = "list" | "map" | "membership";

/** Number of computers from which the map is the default view. */
const MAP_FROM = 4;

export function computersView(): ComputersView {
  const asked = route().query["view"];
  if (asked === "list" || asked === "map" || asked === "membership") return asked;
  return cluster.nodes.length < MAP_FROM ? "list" : "map";
}
