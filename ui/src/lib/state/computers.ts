// View of the page Computers.

import { route } from "./route.svelte";

export type ComputersView = "list" | "membership";

export function computersView(): ComputersView {
  return route().query["view"] === "membership" ? "membership" : "list";
}
