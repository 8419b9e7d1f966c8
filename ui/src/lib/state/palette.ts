// Entries of the palette: actions first, then objects and guides.

import { statusOf, STATUSES } from "$lib/format/agent";
import { sectionTitles, splitTitle } from "$lib/format/guide";
import { nodeStatus } from "$lib/format/node";
import { sessionTitle } from "$lib/format/session";
import { actionLine } from "$lib/format/shell";

import { ACTIONS, keyedActions, perform } from "./actions";
import { cluster } from "./cluster.svelte";
import { tryCommand, readSettings } from "./commands";
import { loadGuides, openGuide } from "./guides";
import { link } from "./link.svelte";
import { go } from "./route.svelte";
import { VERBS } from "./verbs";

export type PaletteEntry = {
  id: string;
  kind:
    | "action"
    | "node"
    | "agent"
    | "setting"
    | "session"
    | "auction"
    | "schedule"
    | "secret"
    | "guide";
  title: string;
  note: string;
  keywords: string;
  keys?: string;
  reason?: string | null;
  /** Equivalent command line. */
  line?: string;
  /** Description of the effect. An entry with an effect needs a confirmation. */
  effect?: string;
  /**
   * Text that replaces the query when the entry is chosen, such as `stop `, to which the user adds
   * a name.
   */
  next?: string;
  /** Id of the node or agent. */
  object?: string;
  run: () => void;
};

const withCommandLine = (id: string): { line?: string } => {
  const line = actionLine(id);
  return line === undefined ? {} : { line };
};

/** Entries such as "Stop an agent…", which prompt for their object. */
const verbEntries = VERBS.map(({ id, label, keywords, on }): PaletteEntry => ({
  id,
  kind: "action",
  title: `${label} ${on === "agent" ? "an agent" : "a computer"}…`,
  note: on === "agent" ? "Agents" : "Cluster",
  keywords: keywords.join(" "),
  ...withCommandLine(id),
  next: `${label.toLowerCase()} `,
  run: () => undefined,
}));

/** Actions that make no sense inside the palette, or that a verb replaces. */
const hiddenActions = new Set(["palette", "view.close", ...VERBS.map(({ id }) => id)]);

export function paletteEntries(): PaletteEntry[] {
  const shortcuts = new Map(keyedActions().map(({ id, keys }) => [id, keys]));
  const actions = ACTIONS.filter((action) => !hiddenActions.has(action.id)).map(
    (action): PaletteEntry => {
      const keys = shortcuts.get(action.id);
      return {
        id: action.id,
        kind: "action",
        title: action.title,
        note: action.group,
        keywords: action.keywords ?? "",
        ...(keys === undefined ? {} : { keys }),
        ...withCommandLine(action.id),
        reason: action.reason?.() ?? null,
        run: () => perform(action.id),
      };
    },
  );
  const nodes = cluster.nodes.map((node): PaletteEntry => ({
    id: `node-${node.id}`,
    kind: "node",
    title: node.name,
    note: `Computer, ${nodeStatus(node).label.toLowerCase()}`,
    keywords: node.id,
    object: node.id,
    run: () => go({ page: "computers", id: node.id }),
  }));
  const agents = cluster.agents.map((agent): PaletteEntry => {
    const locationText = agent.node === null ? "" : ` on ${cluster.nodeName(agent.node)}`;
    return {
      id: `agent-${agent.id}`,
      kind: "agent",
      title: agent.id,
      note: `Agent, ${STATUSES[statusOf(agent)].label.toLowerCase()}${locationText}`,
      keywords: agent.capabilities.join(" "),
      object: agent.id,
      run: () => go({ page: "agents", id: agent.id }),
    };
  });
  return [...actions, ...verbEntries, ...nodes, ...agents];
}

/** Loads an entry for each guide. The prefix of its title ranks it below an action of that name. */
export async function guideEntries(): Promise<PaletteEntry[]> {
  const files = await loadGuides();
  return [...(files?.GUIDES ?? [])].map(([path, markdown]) => ({
    id: `guide-${path}`,
    kind: "guide",
    title: `Guide: ${splitTitle(markdown).title}`,
    note: "",
    keywords: sectionTitles(markdown).join(" "),
    run: () => openGuide(path),
  }));
}

/** Loads the entries that have no live topic: settings, sessions, auctions, schedules and secrets. */
export async function readEntries(): Promise<PaletteEntry[]> {
  if (link().kind !== "live") return [];
  const [settings, sessions, auctions, schedules, secrets] = await Promise.all([
    readSettings(),
    tryCommand("session.list", {}),
    tryCommand("auction.list", { stale: true }),
    tryCommand("schedule.list", {}),
    tryCommand("secret.list", {}),
  ]);
  const entry = (
    kind: PaletteEntry["kind"],
    id: string,
    title: string,
    note: string,
    keywords: string,
    run: () => void,
  ): PaletteEntry => ({ id: `${kind}-${id}`, kind, title, note, keywords, run });
  return [
    ...(settings.ok ? settings.value.settings : []).map(({ key, title }) =>
      entry("setting", key, title, "Setting", key, () =>
        go({ page: "settings", query: { q: title } }),
      ),
    ),
    ...(sessions.ok ? sessions.value : []).map((row) =>
      entry("session", String(row.id), sessionTitle(row), "Session", row.protocol, () =>
        go({ page: "sessions", id: String(row.id) }),
      ),
    ),
    ...(auctions.ok ? auctions.value : []).map(({ auction, kind, lot }) =>
      entry("auction", String(auction), lot, "Auction", kind, () =>
        go({ page: "auctions", id: String(auction) }),
      ),
    ),
    ...(schedules.ok ? schedules.value : []).map(({ name }) =>
      entry("schedule", name, name, "Schedule", "schedule", () =>
        go({ page: "jobs", query: { schedule: name } }),
      ),
    ),
    ...(secrets.ok ? secrets.value : []).map(({ name }) =>
      entry("secret", name, name, "Secret", "secret", () =>
        go({ page: "settings", query: { tab: "secrets", secret: name } }),
      ),
    ),
  ];
}
