// Titles of the form for a new agent.

import type { Template } from "./spec";

export const TITLES = {
  web: "Add a web service",
  program: "Add a program",
  container: "Add a container",
  mcp: "Add an MCP server",
  endpoint: "Add a model server",
  python: "Sample: a Python program to edit here",
  echo: "Sample: Echo returns what you send",
  counter: "Sample: Counter adds up numbers",
  ticker: "Sample: Ticker counts and logs seconds",
  bidder: "Sample: Bidder bids in auctions on request",
  delegate: "Sample: Delegate votes and bids by CPU load",
} as const satisfies Record<Template, string>;
