// Commands that the palette offers, each with the route that leads to its control.
//
// Every command that changes something is offered on the page of its *subject*, the part of its
// name before the dot. So a new command needs a line here only if its control is somewhere else.

import { COMMANDS } from "$lib/ipc/bindings";
import type { CommandName } from "$lib/ipc/protocol";

import type { Page } from "./address";

export type Group =
  | "Go to"
  | "Agents"
  | "Jobs"
  | "Models"
  | "Cluster"
  | "Sessions"
  | "Auctions"
  | "Backup"
  | "Load"
  | "Developer tools"
  | "View"
  | "Help";

type Place = {
  group: Group;
  page: Page;
  query?: Record<string, string>;
  subjects?: readonly string[];
  /** Changes whose subject has another place, and reads that are worth an entry. */
  commands?: readonly CommandName[];
};

const PLACES: readonly Place[] = [
  { group: "Cluster", page: "home", commands: ["node.enable_autostart"] },
  {
    group: "Cluster",
    page: "computers",
    subjects: ["pairing", "node", "lobby", "placement", "rebalance"],
  },
  {
    group: "Cluster",
    page: "computers",
    query: { view: "membership" },
    subjects: ["member", "invite", "cluster", "archive", "succession"],
  },
  {
    group: "Cluster",
    page: "settings",
    subjects: ["setting"],
  },
  {
    group: "Cluster",
    page: "settings",
    query: { tab: "changes" },
    commands: ["setting.roll_back", "setting.reset"],
  },
  {
    group: "Cluster",
    page: "settings",
    query: { tab: "devices" },
    subjects: ["https", "device"],
  },
  {
    group: "Cluster",
    page: "settings",
    query: { tab: "address" },
    subjects: ["address", "domain"],
    commands: ["address.status", "domain.check"],
  },
  { group: "Cluster", page: "settings", query: { tab: "data" }, commands: ["data.set_disk"] },
  { group: "Cluster", page: "settings", query: { tab: "tokens" }, subjects: ["token"] },
  {
    group: "Cluster",
    page: "settings",
    query: { tab: "notifications" },
    commands: ["problem.test"],
  },
  {
    group: "Sessions",
    page: "sessions",
    query: { do: "start" },
    commands: ["session.start"],
  },
  { group: "Sessions", page: "sessions", query: { do: "ask" }, commands: ["session.ask"] },
  {
    group: "Sessions",
    page: "sessions",
    query: { q: "running" },
    commands: ["session.cancel"],
  },
  {
    group: "Agents",
    page: "agents",
    subjects: ["agent", "stack", "data", "leftover", "exec", "import"],
    commands: ["agent.availability"],
  },
  {
    group: "Backup",
    page: "backup",
    query: { do: "setup" },
    commands: ["backup.setup", "backup.edit"],
  },
  { group: "Backup", page: "backup", query: { do: "sheet" }, commands: ["backup.sheet"] },
  {
    group: "Backup",
    page: "backup",
    query: { do: "browse" },
    commands: ["backup.get", "backup.put", "backup.forget"],
  },
  {
    group: "Backup",
    page: "backup",
    subjects: ["backup"],
  },
  {
    group: "Models",
    page: "models",
    subjects: ["model", "assistant"],
  },
  {
    group: "Agents",
    page: "settings",
    query: { tab: "secrets" },
    subjects: ["secret"],
  },
  {
    group: "Agents",
    page: "settings",
    query: { tab: "secrets", do: "login" },
    subjects: ["registry"],
  },
  {
    group: "Sessions",
    page: "sessions",
    subjects: ["session"],
  },
  {
    group: "Sessions",
    page: "home",
    subjects: ["person"],
  },
  {
    group: "Auctions",
    page: "auctions",
    query: { do: "start" },
    commands: ["auction.create"],
  },
  {
    group: "Auctions",
    page: "auctions",
    subjects: ["auction", "reservation"],
  },
  {
    group: "Auctions",
    page: "auctions",
    query: { view: "ledger" },
    subjects: ["ledger"],
  },
  {
    group: "Auctions",
    page: "auctions",
    query: { do: "reserve" },
    commands: ["reservation.create"],
  },
  { group: "Auctions", page: "auctions", query: { do: "allowances" }, subjects: ["allowance"] },
  { group: "Cluster", page: "home", subjects: ["problem"] },
  { group: "Jobs", page: "jobs", query: { do: "run" }, commands: ["map.start"] },
  { group: "Jobs", page: "jobs", query: { do: "schedule" }, commands: ["schedule.add"] },
  { group: "Jobs", page: "jobs", query: { do: "workflow" }, commands: ["workflow.start_file"] },
  {
    group: "Jobs",
    page: "jobs",
    subjects: ["map", "schedule", "workflow"],
  },
  {
    group: "Jobs",
    page: "jobs",
    query: { tab: "tasks" },
    subjects: ["task", "balancer"],
  },
  {
    group: "Developer tools",
    page: "settings",
    query: { tab: "developer" },
    subjects: [
      "lease",
      "barrier",
      "counter",
      "variable",
      "decision",
      "coordination",
      "guard",
      "rate",
    ],
  },
];

/** Commands without a screen, each with its reason. */
export const WITHOUT_SCREEN: readonly CommandName[] = [
  // Programs send messages to each other; a person calls an agent on its page.
  "agent.notify",
  "agent.broadcast",
  "agent.submit",
  "topic.publish",
  "topic.subscribe",
  "topic.unsubscribe",
  // Programs register names, and group them in namespaces.
  "name.register",
  "name.deregister",
  "name.set",
  "name.deregister_matching",
  "group.join",
  "group.leave",
  "namespace.set",
  "namespace.clean",
  // Programs hold locks, meet at barriers and propose decisions; a person only breaks them.
  "lease.acquire",
  "lease.renew",
  "lease.release",
  "barrier.wait",
  "decision.propose",
  // Programs report events and metrics, ask people, and answer in sessions.
  "event.append",
  "event.subscribe",
  "event.unsubscribe",
  "metrics.report",
  "person.ask",
  "session.answer",
  // Programs hold credits for work, and the node reveals a person's sealed bid.
  "ledger.hold",
  "ledger.capture",
  "ledger.release",
  "auction.reveal",
  // Programs send the contents of jobs and workflows; a person chooses files, through map.start and
  // workflow.start_file.
  "job.run",
  "workflow.start",
  // The command line records its own arguments, and the files that it has read.
  "agent.record_sources",
  // The repair of a damaged Raft store discards state, and follows the guide about disks.
  "coordination.quarantine",
];

/** Commands that the panel sends as a step of an action with another id. */
export const STEPS: readonly CommandName[] = [
  "node.manage",
  "agent.pack",
  "agent.update",
  "rebalance.start",
  "rebalance.steer",
  "exec.write",
  "exec.close",
];

const listed = new Set([
  ...WITHOUT_SCREEN,
  ...STEPS,
  ...PLACES.flatMap(({ commands = [] }) => commands),
]);

/** Returns the changes of a subject that no list in this file names. */
function changesOf(subject: string): CommandName[] {
  return COMMANDS.filter(
    ({ name, tier }) => name.startsWith(`${subject}.`) && tier !== "read" && !listed.has(name),
  ).map(({ name }) => name);
}

export const OFFERS = PLACES.flatMap(({ group, subjects = [], commands = [], ...route }) =>
  [...commands, ...subjects.flatMap(changesOf)].map((name) => ({ name, group, route })),
);
