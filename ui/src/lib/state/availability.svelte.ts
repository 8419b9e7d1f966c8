// Availability of agents, and the time ranges of an agent's page.

import type { AgentAvailability, AvailabilityTotals } from "$lib/ipc/bindings";

import { tryCommand } from "./commands";
import { Expiry } from "./expiry";
import { repeat } from "./repeat";

/** Ranges of an agent's page, each with the polling interval of its charts. */
export const AGENT_RANGES = [
  { value: "15m", label: "15 min", spanS: 900, pollMs: 5_000 },
  { value: "1h", label: "1 h", spanS: 3_600, pollMs: 30_000 },
  { value: "24h", label: "24 h", spanS: 86_400, pollMs: 60_000 },
  { value: "7d", label: "7 d", spanS: 7 * 86_400, pollMs: 600_000 },
  { value: "30d", label: "30 d", spanS: 30 * 86_400, pollMs: 600_000 },
] as const;

export type AgentRange = (typeof AGENT_RANGES)[number];

const [QUARTER, HOUR, DAY, WEEK] = AGENT_RANGES;
export const WEEK_MS = WEEK.spanS * 1_000;
/** Polling interval of the list. The figure of a week changes slowly. */
const LIST_POLL_MS = 15_000;

/** Returns the range with which the page of an agent opens: a day, or less for a new agent. */
export function rangeForAge(ageMs: number): AgentRange {
  return AGENT_RANGES.find(({ spanS }) => spanS >= Math.min(ageMs / 1_000, DAY.spanS)) ?? DAY;
}

export const readAvailability = (name: string, spanS: number) =>
  tryCommand("agent.availability", { name, span_s: spanS });

let weeks = $state.raw<ReadonlyMap<string, AgentAvailability>>(new Map());
const expiry = new Expiry(() => (weeks = new Map()));

/** Returns the availability of an agent, with the strip of a week. */
export const weekOf = (name: string): AgentAvailability | undefined => weeks.get(name);

/** Polls the last week of all agents. Returns a function that stops polling. */
export function followWeeks(): () => void {
  const stop = repeat(
    LIST_POLL_MS,
    () => tryCommand("agent.availability", { span_s: WEEK.spanS }),
    (result) => {
      weeks = new Map(result.ok ? result.value.agents.map((agent) => [agent.name, agent]) : []);
    },
  );
  return expiry.hold(stop);
}

/** Strips of all agents over one range. */
export type Strips = { range: AgentRange; cells: ReadonlyMap<string, AvailabilityTotals[]> };

let strips = $state.raw<Strips>();
let stripRange: AgentRange = WEEK;
const stripExpiry = new Expiry(() => (strips = undefined));

export const recentStrips = (): Strips | undefined => strips;

/** Polls the strips of the last week, or of less in a young cluster. Returns a function that stops. */
export function followStrips(): () => void {
  return stripExpiry.hold(repeat(LIST_POLL_MS, readStrips, (result) => (strips = result)));
}

async function readStrips(): Promise<Strips | undefined> {
  const range = stripRange;
  const result = await tryCommand("agent.availability", { span_s: range.spanS });
  if (!result.ok) return undefined;

  // The longest range that the oldest agent fills.
  const { to, agents } = result.value;
  const ageMs = agents.reduce((most, { since }) => Math.max(most, to - (since ?? to)), 0);
  stripRange = [WEEK, DAY, HOUR].find(({ spanS }) => spanS * 1_000 <= ageMs) ?? QUARTER;
  if (stripRange !== range) return readStrips();

  return { range, cells: new Map(agents.map(({ name, strip }) => [name, strip])) };
}
