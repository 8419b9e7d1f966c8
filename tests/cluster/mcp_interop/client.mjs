// Prints the tools of a server, and the results of the calls in the file `calls`.
//
//   node client.mjs URL AUTHORIZATION
//   node client.mjs PROGRAM ARGS…

import { readFileSync } from "node:fs";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StdioClientTransport } from "@modelcontextprotocol/sdk/client/stdio.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";

const [first, ...rest] = process.argv.slice(2);
const headers = { authorization: rest[0] };
const transport = first.startsWith("http")
  ? new StreamableHTTPClientTransport(new URL(first), { requestInit: { headers } })
  : new StdioClientTransport({ command: first, args: rest, env: process.env });

const client = new Client({ name: "test", version: "1" });
await client.connect(transport);
const { tools } = await client.listTools();
console.log(JSON.stringify(tools.map((tool) => tool.name)));
for (const line of readFileSync("calls", "utf8").trimEnd().split("\n")) {
  const [name] = line.split(" ", 1);
  const result = await client.callTool({ name, arguments: JSON.parse(line.slice(name.length)) });
  console.log(name, JSON.stringify(result.content));
}
await client.close();
