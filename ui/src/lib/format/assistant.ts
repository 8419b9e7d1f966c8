// Scopes of assistants: their editing, their description, and the configurations that state them.

import type { McpAccess, McpAdviser, McpGrant, McpScope } from "$lib/ipc/bindings";

import { modelsUrl } from "./model";
import { shellQuote } from "./shell";

/** Known assistants, by their names in the record of calls. */
export const ASSISTANTS = {
  "claude-code": { label: "Claude Code", place: "Command for a terminal" },
  cursor: { label: "Cursor", place: "File ~/.cursor/mcp.json" },
  "vs-code": {
    label: "VS Code",
    place: "File mcp.json, opened by the command “MCP: Open User Configuration”",
  },
} as const;

export type Assistant = keyof typeof ASSISTANTS;

export const ACCESS_OPTIONS = {
  none: { label: "No access", hint: "The assistant gets only the tools that you choose here." },
  read: {
    label: "Read",
    hint: "The assistant lists all agents, and reads logs, activity and job output.",
  },
  change: {
    label: "Read and change",
    hint: "The assistant also starts and stops agents, and runs any command on your computers. That gives it all your rights. Choose this only if it asks before it acts.",
  },
} as const satisfies Record<McpAccess, unknown>;

export const ADVISERS = {
  person: {
    label: "Ask a person",
    hint: "The question appears on Home, on every computer and paired device.",
  },
  models: {
    label: "Ask the other models",
    hint: "Your own models give a second opinion. Nothing is sent to a hosted API.",
  },
} as const satisfies Record<McpAdviser, unknown>;

export const APPROVAL_HINT =
  "Each call to these tools waits until you allow it, on any computer or paired device. Enter * for all tools.";

/** Returns the address for assistants that connect by HTTP. */
export const mcpUrl = (): string => modelsUrl().replace(/v1$/u, "mcp");

export const isEmptyScope = ({ grants, all_servers, covey, ask }: McpScope): boolean =>
  grants.length === 0 && !all_servers && covey === "none" && ask.length === 0;

/** Returns `true` if the grants have a tool, singly or with its whole server. */
export const hasTool = (grants: readonly McpGrant[], agent: string, tool: string): boolean =>
  grants.some((grant) => grant.agent === agent && (grant.tool ?? tool) === tool);

/** Replaces the grants of `agent` by `tools`, in which null stands for the whole server. */
export function withTools(
  grants: readonly McpGrant[],
  agent: string,
  tools: readonly (string | null)[],
): McpGrant[] {
  const otherGrants = grants.filter((grant) => grant.agent !== agent);
  return [...otherGrants, ...tools.map((tool) => ({ agent, tool }))];
}

/** Describes a scope in words: `dice, read of files, reading Covey`. */
export function describeScope({ grants, all_servers, covey, ask }: McpScope): string {
  const access = { none: [], read: ["reading Covey"], change: ["reading and changing Covey"] };
  return [
    ...(all_servers ? ["all servers"] : []),
    ...grants.map(({ agent, tool }) => (tool === null ? agent : `${tool} of ${agent}`)),
    ...access[covey],
    ...ask.map((adviser) => (adviser === "person" ? "asking people" : "asking models")),
  ].join(", ");
}

/** Returns the text that connects an assistant with a scope. */
export function configurationOf(assistant: Assistant, scope: McpScope): string {
  const args = [
    "mcp",
    ...scope.grants.map(({ agent, tool }) => (tool === null ? agent : `${agent}:${tool}`)),
    ...(scope.all_servers ? ["--all"] : []),
    ...(scope.covey === "none" ? [] : ["--covey", scope.covey]),
    ...scope.ask.flatMap((adviser) => ["--ask", adviser]),
    ...(scope.search ? ["--search"] : []),
    ...["--name", assistant],
  ];
  // Servers choose the names of their tools, so a shell must not interpret them.
  if (assistant === "claude-code")
    return `claude mcp add covey -- covey ${args.map(shellQuote).join(" ")}`;
  const member = assistant === "cursor" ? "mcpServers" : "servers";
  return JSON.stringify({ [member]: { covey: { command: "covey", args } } }, null, 2);
}
