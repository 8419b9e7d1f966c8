import { expect, test } from "vitest";

import type { AgentView, NodeView, Port } from "$lib/ipc/bindings";

import { portsOnRequest } from "./ports";

const agent: Pick<AgentView, "owner" | "runtime" | "ports"> = {
  owner: "studio",
  runtime: { kind: "program", command: ["serve"], env: {}, files: [], stdio: "log" },
  ports: [{ protocol: "tcp", number: 5432 } as Port, { protocol: "http", number: 80 } as Port],
};
const laptop: Pick<NodeView, "id" | "role" | "programs"> = {
  id: "laptop",
  role: "admin",
  programs: "own",
};

test("computer asks only for the TCP ports of programs that it would not run", () => {
  expect(portsOnRequest(agent, laptop)).toEqual([5432]);
  expect(portsOnRequest(agent, { ...laptop, programs: "confined" })).toEqual([5432]);
  expect(portsOnRequest(agent, { ...laptop, programs: "cluster" })).toEqual([]);
  expect(portsOnRequest(agent, { ...laptop, id: "studio" })).toEqual([]);
  expect(portsOnRequest(agent, { ...laptop, role: "observer" })).toEqual([]);
});
