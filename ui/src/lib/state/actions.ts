// All actions of the palette, the shortcuts and the shortcut sheet.

import { COMMANDS, type RebalanceStep, type Role } from "$lib/ipc/bindings";
import { hasRole, ROLES } from "$lib/format/node";

import { appearance, setAppearance, toggleTheme } from "./appearance.svelte";
import { cluster } from "./cluster.svelte";
import { demoReason, endDemo, startDemo } from "./demo.svelte";
import { ALL_GUIDES, guideOf, openGuide } from "./guides";
import { exportCluster } from "./import";
import { type Binding } from "./keys";
import { freezePlacement, isFrozen } from "./modes";
import { type Group, OFFERS } from "./offers";
import { steerReason, steerRebalance } from "./rebalance.svelte";
import { timeRangeOf, adjacentTimeRange } from "./range";
import { go, inspect, type Page, route, setQuery } from "./route.svelte";
import { closeSheet, openAdd, openSheet } from "./ui.svelte";

export type Action = {
  id: string;
  title: string;
  group: Group;
  keys?: string;
  /** Additional search terms. */
  keywords?: string;
  /** Returns the reason why the action is disabled, or null. */
  reason?: () => string | null;
  run: () => void;
};

const goTo = (page: Page, title: string, keys: string, keywords = ""): Action => ({
  id: `go.${page}`,
  title,
  group: "Go to",
  keys,
  keywords,
  run: () => go({ page }),
});

/** Returns the reason why this node lacks the role `requiredRole`, or null. */
function roleReason(requiredRole: Role): string | null {
  if (appearance().observing && requiredRole !== "observer") return "This panel only observes.";
  if (cluster.status === undefined) return "Still connecting to Covey.";
  if (hasRole(cluster.status.role, requiredRole)) return null;
  return `Requires the role ${ROLES[requiredRole].label}.`;
}

/** Returns the reason why this node may not act as a worker, or null. */
export const workerReason = (): string | null => roleReason("worker");

/** Returns the reason why this node may not change the cluster and its agents, or null. */
export const adminReason = (): string | null => roleReason("admin");

/** Returns the reason why this computer cannot join a cluster, or null. */
const joinReason = (): string | null =>
  cluster.alone ? null : "This computer is in a cluster. Leave it first.";

/** Builds the action of one command. Title, keywords and role come from the table of commands. */
function commandAction(
  name: (typeof COMMANDS)[number]["name"],
  fields: Pick<Action, "group" | "run" | "keys" | "reason">,
): Action {
  const entry = COMMANDS.find((entry) => entry.name === name);
  return {
    id: name,
    title: entry?.title ?? name,
    keywords: entry?.keywords.join(" ") ?? "",
    reason: () => (entry === undefined ? null : roleReason(entry.role)),
    ...fields,
  };
}

/** Builds the action that opens a form without a command of its own. */
const openForm = (
  page: "jobs" | "models",
  intent: string,
  title: string,
  keywords: string,
): Action => ({
  id: `form.${intent}`,
  title,
  group: page === "jobs" ? "Jobs" : "Models",
  keywords,
  reason: adminReason,
  run: () => go({ page, query: { do: intent } }),
});

/** Returns a handler that opens the membership view at the section that `intent` names. */
const openMembership = (intent: string) => () => {
  go({ page: "computers", query: { view: "membership", do: intent } });
};

/** Returns a handler that opens the page of this computer at the part that `intent` names. */
const openThisComputer = (intent: string) => () => {
  go({ page: "computers", id: cluster.self?.id ?? null, query: { do: intent } });
};

/** Builds the action that pauses, resumes or ends the planned moves. */
const steerAction = (step: RebalanceStep, title: string, keywords: string): Action => ({
  id: `rebalance.${step}`,
  title,
  group: "Cluster",
  keywords: `rebalance ${keywords}`,
  reason: () => adminReason() ?? steerReason(step),
  run: () => void steerRebalance(step),
});

/** Returns the query for the next zoom level of the timeline; null at the limit. */
function zoomQuery(step: 1 | -1): Record<string, string> | null {
  const { query } = route();
  const next = adjacentTimeRange(timeRangeOf(query["range"]), step);
  return next === timeRangeOf(query["range"]) ? null : { range: next.value };
}

/** Builds the action that zooms the timeline. */
function zoomAction(id: string, title: string, keys: string, step: 1 | -1): Action {
  return {
    id,
    title,
    group: "View",
    keys,
    keywords: "timeline span time minutes hour all",
    reason: () => {
      if (route().page !== "activity") return "Only on the placement timeline.";
      return zoomQuery(step) === null ? "Already at the limit." : null;
    },
    run: () => setQuery(zoomQuery(step) ?? {}),
  };
}

/** Returns the query that switches between chart and table; null if the page has no chart. */
function toggleViewQuery(): Record<string, string | null> | null {
  const { page, query } = route();
  if (page !== "activity" && !(page === "load" && (query["tab"] ?? "charts") === "charts"))
    return null;
  return { view: query["view"] === "table" ? null : "table" };
}

/** Actions that do more than lead to the control of a command. */
const OWN_ACTIONS: readonly Action[] = [
  goTo("home", "Home", "g h", "overview status health problems map"),
  goTo("agents", "Agents", "g a", "programs services"),
  goTo("jobs", "Jobs", "g j", "run map schedules workflows tasks strategy"),
  goTo("computers", "Computers", "g c", "nodes machines members cluster"),
  goTo("sessions", "Sessions", "g s", "votes negotiation allocation protocols"),
  goTo("models", "Models", "g m", "ai llm chat ollama openai tokens mcp tools"),
  goTo("auctions", "Auctions", "g u", "market credits ledger bids money budgets calendar reserve"),
  goTo("backup", "Backup", "g k", "restore recovery restic s3 sftp rclone cloud offsite"),
  goTo("load", "Load", "g l", "history night busy gpu temperature metrics cpu memory charts"),
  goTo(
    "activity",
    "Activity",
    "g t",
    "events history audit log placement timeline moves lanes where when why",
  ),
  goTo("settings", "Settings", "g x", "theme appearance"),
  {
    id: "go.developer",
    title: "Developer tools",
    group: "Go to",
    keys: "g d",
    keywords: "coordination consensus raft leader quorum locks counters variables breakers rates",
    run: () => go({ page: "settings", query: { tab: "developer" } }),
  },
  commandAction("agent.start", { group: "Agents", keys: "n", run: () => openSheet("create") }),
  commandAction("stack.apply", { group: "Agents", run: () => openAdd({ kind: "stack" }) }),
  commandAction("import.start", { group: "Agents", run: () => openAdd({ kind: "import" }) }),
  commandAction("cluster.export", { group: "Agents", run: () => void exportCluster() }),
  {
    id: "form.import",
    title: "Import a compose, Procfile or MCP file",
    group: "Agents",
    keywords: "add docker yaml containers",
    reason: adminReason,
    run: () => openAdd({ kind: "import" }),
  },
  openForm("jobs", "map", "Process many files", "map batch convert parallel jobs"),
  openForm("models", "share", "Share a model server", "add ollama lm studio llama.cpp vllm"),
  openForm("models", "hosted", "Add a hosted API", "model openai openrouter gemini provider key"),
  {
    id: "agents.failed",
    title: "Show failed agents",
    group: "Agents",
    keywords: "crashed broken problem",
    run: () => go({ page: "agents", query: { state: "failed" } }),
  },
  {
    id: "rebalance",
    title: "Rebalance cluster",
    group: "Cluster",
    keys: "g b",
    keywords: "even spread planned moves preview progress balance",
    run: () => go({ page: "computers", query: { show: "rebalance" } }),
  },
  steerAction("pause", "Pause rebalance", "stop hold"),
  steerAction("resume", "Resume rebalance", "continue go on"),
  steerAction("abort", "End rebalance", "abort stop cancel"),
  commandAction("placement.freeze", {
    group: "Cluster",
    reason: () => adminReason() ?? (isFrozen() ? "Already frozen." : null),
    run: () => void freezePlacement(true),
  }),
  {
    id: "placement.resume",
    title: "Resume placement",
    group: "Cluster",
    keywords: "unfreeze continue thaw moves",
    reason: () => adminReason() ?? (isFrozen() ? null : "Not frozen."),
    run: () => void freezePlacement(false),
  },
  commandAction("doctor.run", {
    group: "Cluster",
    run: () => go({ page: "computers", query: { do: "check" } }),
  }),
  commandAction("invite.create", { group: "Cluster", run: openMembership("invite") }),
  commandAction("lobby.dial", {
    group: "Cluster",
    reason: joinReason,
    run: () => go({ page: "computers", query: { do: "join" } }),
  }),
  commandAction("person.name", { group: "Cluster", run: openThisComputer("person") }),
  commandAction("node.label", { group: "Cluster", run: openThisComputer("label") }),
  commandAction("node.programs", { group: "Cluster", run: openThisComputer("programs") }),
  commandAction("node.allow_management", { group: "Cluster", run: openThisComputer("manage") }),
  commandAction("node.portable", { group: "Cluster", run: openThisComputer("portable") }),
  commandAction("node.home", { group: "Cluster", run: openThisComputer("portable") }),
  commandAction("cluster.join", {
    group: "Cluster",
    reason: joinReason,
    run: () => go({ page: "computers", query: { do: "join" } }),
  }),
  commandAction("node.retire", { group: "Cluster", run: openThisComputer("retire") }),
  commandAction("node.stop", { group: "Cluster", run: openThisComputer("retire") }),
  commandAction("demo.start", { group: "Help", reason: demoReason, run: () => void startDemo() }),
  commandAction("demo.end", { group: "Help", run: () => void endDemo() }),
  commandAction("node.rename", { group: "Cluster", run: openThisComputer("rename") }),
  {
    id: "view.table",
    title: "Switch between chart and table",
    group: "View",
    keys: "T",
    keywords: "map table accessible",
    reason: () => (toggleViewQuery() === null ? "This page has no chart." : null),
    run: () => setQuery(toggleViewQuery() ?? {}),
  },
  zoomAction("view.nearer", "Zoom in", "+", -1),
  zoomAction("view.farther", "Zoom out", "-", 1),
  {
    id: "view.observe",
    title: "Observe only",
    group: "View",
    keywords: "read only lock safe",
    run: () => setAppearance({ observing: !appearance().observing }),
  },
  {
    id: "view.theme",
    title: "Switch between light and dark",
    group: "View",
    keys: "mod+shift+l",
    keywords: "theme night day",
    run: toggleTheme,
  },
  {
    id: "view.theme.system",
    title: "Use system theme",
    group: "View",
    keywords: "theme auto",
    run: () => setAppearance({ theme: "system" }),
  },
  {
    id: "view.window",
    title: "Open this page in a new window",
    group: "View",
    keywords: "second screen monitor detach tear off",
    run: () => open(location.href, "_blank", "popup,noopener"),
  },
  {
    id: "view.filter",
    title: "Filter this page",
    group: "View",
    keys: "/",
    keywords: "search find",
    run: () => {
      const field = document.querySelector<HTMLInputElement>("main [data-filter]");
      if (field === null) openSheet("palette");
      else field.focus();
    },
  },
  {
    id: "view.rows.next",
    title: "Next row",
    group: "View",
    keys: "j",
    run: () => stepIntoTable("j"),
  },
  {
    id: "view.rows.previous",
    title: "Previous row",
    group: "View",
    keys: "k",
    run: () => stepIntoTable("k"),
  },
  {
    id: "view.close",
    title: "Close",
    group: "View",
    keys: "escape",
    run: () => {
      if (route().id !== null) inspect(null);
      else if ("show" in route().query) setQuery({ show: null });
    },
  },
  {
    id: "help",
    title: "Help for this page",
    group: "Help",
    keywords: "guide manual documentation docs",
    run: () => openGuide(guideOf(route())),
  },
  {
    id: "help.all",
    title: "Help: all guides",
    group: "Help",
    keywords: "manual documentation docs tutorials",
    run: () => openGuide(ALL_GUIDES),
  },
  {
    id: "help.trouble",
    title: "Help: something doesn't work",
    group: "Help",
    keywords: "troubleshooting",
    run: () => openGuide("troubleshooting.md"),
  },
  {
    id: "palette",
    title: "Search or command",
    group: "Help",
    keys: "mod+k",
    run: () => openSheet("palette"),
  },
  {
    id: "notices",
    title: "Show recent notices",
    group: "Help",
    keywords: "errors messages toasts undo failed",
    run: () => openSheet("notices"),
  },
  {
    id: "report",
    title: "Save a support report",
    group: "Help",
    keywords: "bug bundle diagnostics export",
    run: () => go({ page: "settings", query: { do: "report" } }),
  },
  {
    id: "keys",
    title: "Keyboard shortcuts",
    group: "Help",
    keys: "?",
    keywords: "shortcuts keyboard help",
    run: () => openSheet("keys"),
  },
];

const ownIds = new Set(OWN_ACTIONS.map(({ id }) => id));

export const ACTIONS: readonly Action[] = [
  ...OWN_ACTIONS,
  ...OFFERS.filter(({ name }) => !ownIds.has(name)).map((offer) =>
    commandAction(offer.name, { group: offer.group, run: () => go(offer.route) }),
  ),
];

/** Returns the actions that have a shortcut. */
export const keyedActions = (): readonly (Binding & Pick<Action, "title" | "group">)[] =>
  ACTIONS.flatMap(({ id, title, group, keys }) =>
    keys === undefined ? [] : [{ id, title, group, keys }],
  );

/** Shortcut of an action. */
export const keysFor = (id: string): string | undefined =>
  keyedActions().find((action) => action.id === id)?.keys;

export function perform(id: string): void {
  const action = ACTIONS.find((action) => action.id === id);
  if (action === undefined || action.reason?.()) return;
  closeSheet();
  action.run();
}

/** Focuses the active row of the page's table. With an open inspector, also forwards `key`. */
function stepIntoTable(key: "j" | "k"): void {
  const row = document.querySelector<HTMLElement>('main [role="row"][data-active="true"]');
  row?.focus();
  if (route().id !== null) row?.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }));
}
