// Generates agents that call each other, and their counts.

import { setAgents } from "./generate.mjs";

/** Returns the calls of a shop with 200 agents, as `[caller, callee, calls a second]`. */
export function largeShop() {
  const times = (count, calls) =>
    Array.from({ length: count }, (_, index) => calls(index)).flat();
  return [
    ...times(100, (i) => [[`till-${i}`, `shop-${i % 40}`, 2]]),
    ...times(40, (i) => [
      [`shop-${i}`, `stock-${i % 30}`, 5],
      [`shop-${i}`, "prices", 5],
      [`shop-${i}`, "payments", 1],
    ]),
    ...times(30, (i) => [[`stock-${i}`, "ledger", 2]]),
    ...times(25, (i) => [["payments", `mailer-${i}`, 1]]),
    ["payments", "fraud", 40],
    ["fraud", "payments", 3],
    ["prices", "prices", 8],
    ["audit", "ledger", 0.2],
  ];
}

/**
 * Replaces the agents by those of `calls`. `ownMs` has the time of each slow agent, and `failing`
 * the share of errors of each failing one.
 */
export function setCalls(node, calls, { ownMs = {}, failing = {} } = {}) {
  const nodes = node.rows("nodes");
  const names = [...new Set(calls.flatMap(([from, to]) => [from, to]))];

  const ownUs = (name) => 1_000 * (ownMs[name] ?? name.length / 2);
  const meanUs = (name, path = [name]) =>
    calls
      .filter(([from, to]) => from === name && !path.includes(to))
      .reduce((us, [, to]) => Math.max(us, meanUs(to, [...path, to])), 0) +
    ownUs(name);
  const statsOf = (name, rate) => ({
    calls: Math.round(600 * rate),
    errors: Math.round(600 * rate * (failing[name] ?? 0)),
    timeouts: 0,
    calls_per_s: rate,
    errors_per_s: rate * (failing[name] ?? 0),
    mean_us: rate > 0 ? meanUs(name) : null,
    max_us: rate > 0 ? meanUs(name) : null,
    pending: 0,
    oldest_pending_ms: null,
    idle_ms: rate > 0 ? 0 : null,
  });

  const edges = calls.map(([name, to, rate]) => ({
    from: { kind: "agent", name },
    to,
    stats: statsOf(to, rate),
    last_error: to in failing ? "ConnectionError: refused" : null,
  }));
  const agents = names.map((name, index) => {
    const rate = calls
      .filter(([, to]) => to === name)
      .reduce((sum, [, , rate]) => sum + rate, 0);
    return {
      name,
      exists: true,
      node: nodes[index % nodes.length].id,
      replica_of: null,
      received: statsOf(name, rate),
      own_us: rate > 0 ? ownUs(name) : null,
    };
  });

  const program = node.row("agents", "planner-7") ?? node.rows("agents")[0];
  setAgents(
    node,
    agents.map((agent) => ({ ...program, id: agent.name, node: agent.node })),
  );
  const computers = nodes.map(({ id }) => ({ node: id, since: Date.now() }));
  node.stub("agent.calls", { edges, agents, computers, unlisted_calls: 0 });
}
