// Titles of the form for a new agent.

import type { Template } from "./spec";

/** Title for the copy of a built-in agent. */
const BUILTIN = "Add a built-in agent";

export const TITLES = {
  web: "Add a web service",
  program: "Add a program",
  container: "Add a container",
  mcp: "Add an MCP server",
  endpoint: "Add a model server",
  echo: BUILTIN,
  counter: BUILTIN,
  ticker: BUILTIN,
  bidder: BUILTIN,
  delegate: BUILTIN,
} as const satisfies Record<Template, string>;
