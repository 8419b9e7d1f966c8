// Columns of the table of agents, and the widths from which they fit.

import type { Column } from "$design/grid";
import { uptimeShare } from "$lib/format/availability";
import { byName } from "$lib/format/id";
import { formatCpuShare, formatMetric } from "$lib/format/metric";
import { count } from "$lib/format/number";
import type { ProblemView } from "$lib/ipc/bindings";
import { weekOf } from "$lib/state/availability.svelte";
import { usageOf } from "$lib/state/usage.svelte";

import { protectionOf } from "./protection";
import { type AgentGroup, attentionRank, describeNodes, problemsOf } from "./rows";

/** Columns by importance. A narrow table leaves out the last ones, and clips none. */
const PRIORITY = [
  "name",
  "state",
  "uptime",
  "node",
  "protection",
  "mark",
  "address",
  "cpu",
  "memory",
  "restarts",
];
/** Space between two columns, and at both edges together, in pixels. */
const [GAP, PADDING] = [12, 32];
/** Width of a letter of an address, and of the indent and the arrow, in pixels. */
const [LETTER_WIDTH, ADDRESS_MARGIN] = [6.5, 28];

/** Changing values are functions, so that a change updates cells without rebuilding the columns. */
type Sources = {
  problems: () => readonly ProblemView[];
  nodeName: (id: string) => string;
  /** Number of letters of the longest address. */
  longestAddress: number;
};

const restarts = ({ agents }: AgentGroup): number =>
  agents.reduce((sum, agent) => sum + agent.restarts, 0);

const usageColumn = (key: "cpu" | "memory") =>
  ({
    key,
    align: "end",
    order: (a, b) => (usageOf(a.agents)[key] ?? -1) - (usageOf(b.agents)[key] ?? -1),
    text: ({ agents }) => {
      const value = usageOf(agents)[key];
      if (value === undefined) return "–";
      return key === "cpu" ? formatCpuShare(value) : formatMetric("bytes", value);
    },
  }) satisfies Partial<Column<AgentGroup>>;

/** Sorts agents without a figure last. */
function uptimeRank({ id }: AgentGroup): number {
  const week = weekOf(id)?.week;
  return (week && uptimeShare(week)) ?? 2;
}

export function agentColumns({
  problems,
  nodeName,
  longestAddress,
}: Sources): Column<AgentGroup>[] {
  const stateRank = (group: AgentGroup) => attentionRank(group, problems());
  const protection = (group: AgentGroup) =>
    protectionOf(group.agents, problemsOf(group, problems()));
  const locationOf = (group: AgentGroup) => {
    const [{ node }, ...replicas] = group.agents;
    return node !== null && replicas.length === 0 ? nodeName(node) : describeNodes(group, nodeName);
  };

  return [
    { key: "mark", title: "Mark", hidesTitle: true, width: "24px" },
    {
      key: "name",
      title: "Name",
      width: "minmax(128px, 1.5fr)",
      order: (a, b) => byName(a.id, b.id),
    },
    {
      key: "state",
      title: "State",
      width: "84px",
      order: (a, b) => stateRank(a) - stateRank(b) || byName(a.id, b.id),
    },
    {
      key: "uptime",
      title: "Uptime, 7 d",
      width: "104px",
      order: (a, b) => uptimeRank(a) - uptimeRank(b),
    },
    {
      key: "protection",
      title: "Data",
      width: "80px",
      order: (a, b) => protection(a).rank - protection(b).rank,
      text: (group) => protection(group).label,
      hint: (group) => protection(group).hint,
    },
    {
      key: "node",
      title: "Computer",
      width: "minmax(72px, 1fr)",
      order: (a, b) => byName(locationOf(a), locationOf(b)) || byName(a.id, b.id),
      text: locationOf,
      hint: (group) => describeNodes(group, nodeName),
    },
    { ...usageColumn("cpu"), title: "CPU", width: "52px" },
    { ...usageColumn("memory"), title: "Memory", width: "60px" },
    {
      key: "address",
      title: "Address",
      width: `${ADDRESS_MARGIN + LETTER_WIDTH * longestAddress}px`,
    },
    {
      key: "restarts",
      title: "Restarts",
      width: "72px",
      align: "end",
      order: (a, b) => restarts(a) - restarts(b),
      text: (group) => count(restarts(group)),
    },
  ];
}

/** Sets the width from which each column is shown. The column `favoured` is always shown. */
export function fitted(columns: Column<AgentGroup>[], favoured?: string): Column<AgentGroup>[] {
  const rank = ({ key }: Column<AgentGroup>) => (key === favoured ? -1 : PRIORITY.indexOf(key));
  const minWidth = ({ width }: Column<AgentGroup>) => parseFloat(width.replace("minmax(", ""));

  return columns.map((column) => ({
    ...column,
    from: columns
      .filter((other) => rank(other) <= rank(column))
      .reduce((sum, other) => sum + minWidth(other) + GAP, PADDING - GAP),
  }));
}
