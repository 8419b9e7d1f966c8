import { expect, test } from "vitest";

import type { McpScope } from "$lib/ipc/bindings";

import { configurationOf, describeScope, hasTool, isEmptyScope, withTools } from "./assistant";

const EMPTY: McpScope = { grants: [], all_servers: false, covey: "none", search: false, ask: [] };
const grants = withTools(withTools([], "dice", [null]), "files", ["read"]);

test("scope has only the chosen servers and tools", () => {
  expect(hasTool(grants, "dice", "roll")).toBe(true);
  expect(hasTool(grants, "files", "read")).toBe(true);
  expect(hasTool(grants, "files", "write")).toBe(false);
  expect(withTools(grants, "dice", [])).toEqual([{ agent: "files", tool: "read" }]);
  expect(isEmptyScope({ ...EMPTY, search: true })).toBe(true);
  expect(describeScope({ ...EMPTY, grants, covey: "read" })).toBe(
    "dice, read of files, reading Covey",
  );
});

test("configuration states the scope", () => {
  expect(configurationOf("claude-code", { ...EMPTY, grants, covey: "read" })).toBe(
    "claude mcp add covey -- covey mcp dice files:read --covey read --name claude-code",
  );
  expect(JSON.parse(configurationOf("cursor", { ...EMPTY, all_servers: true }))).toEqual({
    mcpServers: { covey: { command: "covey", args: ["mcp", "--all", "--name", "cursor"] } },
  });
});

test("advisers alone are a scope", () => {
  const scope: McpScope = { ...EMPTY, ask: ["person"] };

  expect(isEmptyScope(scope)).toBe(false);
  expect(configurationOf("claude-code", scope)).toContain("covey mcp --ask person");
});

test("name of a tool cannot run a command in the terminal", () => {
  const scope = { ...EMPTY, grants: withTools([], "files", ["$(reboot)"]) };

  expect(configurationOf("claude-code", scope)).toContain(" 'files:$(reboot)'");
});
