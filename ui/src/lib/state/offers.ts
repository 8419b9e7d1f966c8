// Commands that pages offer, each with the route that leads to its control. The palette finds an
// entry by the title and the keywords of the command.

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

type Offer = {
  group: Group;
  page: Page;
  query?: Record<string, string>;
  commands: readonly CommandName[];
};

export const OFFERS: readonly Offer[] = [
  {
    group: "Cluster",
    page: "computers",
    commands: [
      "pairing.request",
      "pairing.withdraw",
      "pairing.confirm",
      "pairing.accept",
      "pairing.refuse",
    ],
  },
  {
    group: "Cluster",
    page: "computers",
    query: { view: "membership" },
    commands: [
      "member.role",
      "invite.revoke",
      "cluster.leave",
      "archive.replay",
      "succession.accept",
    ],
  },
  {
    group: "Cluster",
    page: "settings",
    commands: ["setting.change", "setting.override", "setting.withdraw"],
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
    commands: ["https.create", "https.remove", "https.add", "device.pair", "device.revoke"],
  },
  {
    group: "Cluster",
    page: "settings",
    query: { tab: "address" },
    commands: [
      "address.status",
      "address.set",
      "address.remove",
      "domain.set",
      "domain.check",
      "domain.renew",
      "domain.service",
      "domain.remove",
    ],
  },
  { group: "Cluster", page: "settings", query: { tab: "about" }, commands: ["token.replace"] },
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
    commands: [
      "agent.availability",
      "agent.rollback",
      "agent.pull",
      "agent.check_images",
      "agent.set_updates",
      "stack.service",
      "stack.save_file",
      "stack.cancel",
      "stack.release",
      "data.set_mount",
      "data.start",
      "data.get",
      "data.put",
      "data.restore",
      "data.send",
      "data.discard",
      "data.accept_loss",
      "leftover.get",
      "leftover.remove",
    ],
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
    commands: [
      "backup.now",
      "backup.cancel",
      "backup.check",
      "backup.off",
      "backup.restore",
      "backup.cancel_restore",
      "backup.confirm",
      "backup.discard",
    ],
  },
  {
    group: "Models",
    page: "models",
    commands: ["model.add_key", "model.set_budget", "model.revoke_key"],
  },
  {
    group: "Models",
    page: "models",
    commands: ["model.chat", "assistant.add_key", "assistant.replace_key", "assistant.revoke_key"],
  },
  {
    group: "Agents",
    page: "settings",
    query: { tab: "secrets" },
    commands: ["secret.set", "secret.share", "secret.revert", "secret.remove"],
  },
  {
    group: "Agents",
    page: "settings",
    query: { tab: "secrets", do: "login" },
    commands: ["registry.login"],
  },
  {
    group: "Sessions",
    page: "sessions",
    commands: ["session.assess"],
  },
  {
    group: "Sessions",
    page: "home",
    commands: ["person.answer"],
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
    commands: [
      "auction.bid",
      "auction.accept",
      "auction.commit",
      "auction.close",
      "auction.cancel",
      "reservation.release",
    ],
  },
  {
    group: "Auctions",
    page: "auctions",
    query: { view: "ledger" },
    commands: ["ledger.issue", "ledger.transfer"],
  },
  {
    group: "Auctions",
    page: "auctions",
    query: { do: "reserve" },
    commands: ["reservation.create"],
  },
  { group: "Auctions", page: "auctions", query: { do: "allowances" }, commands: ["allowance.set"] },
  { group: "Cluster", page: "home", commands: ["problem.dismiss", "problem.restore"] },
  { group: "Jobs", page: "jobs", query: { do: "run" }, commands: ["map.start"] },
  { group: "Jobs", page: "jobs", query: { do: "schedule" }, commands: ["schedule.add"] },
  { group: "Jobs", page: "jobs", query: { do: "workflow" }, commands: ["workflow.start_file"] },
  {
    group: "Jobs",
    page: "jobs",
    commands: [
      "map.cancel",
      "map.resume",
      "map.repeat",
      "schedule.run",
      "schedule.remove",
      "workflow.cancel",
    ],
  },
  {
    group: "Jobs",
    page: "jobs",
    query: { tab: "tasks" },
    commands: ["task.submit", "task.cancel", "balancer.set"],
  },
  {
    group: "Developer tools",
    page: "settings",
    query: { tab: "developer" },
    commands: [
      "lease.revoke",
      "barrier.break",
      "counter.add",
      "counter.remove",
      "variable.register",
      "variable.set",
      "variable.remove",
      "decision.reopen",
      "coordination.recover",
      "guard.reset",
      "rate.reset",
    ],
  },
];
