// Lists the addresses of the pages that are checked in each scene.

import { SCENES } from "../replay/scenes.mjs";

const three = SCENES.three();
/** These are the pages of the recorded sessions and auctions. Running ones come first. */
export const SESSIONS = three
  .replyTo("session.list")
  .map(({ id }) => `#/sessions/${id}`);
export const AUCTIONS = three
  .replyTo("auction.list")
  .map(({ auction }) => `#/auctions/${auction}`);

export const VIEWS = {
  alone: [
    "#/",
    "#/agents",
    "#/computers",
    "#/computers?view=membership",
    "#/sessions",
    "#/models",
    "#/auctions",
    "#/auctions?view=ledger",
    "#/backup",
    "#/load",
    "#/jobs",
    "#/jobs?tab=tasks",
    "#/activity",
    "#/settings?tab=developer",
  ],
  asking: ["#/", "#/computers"],
  request: ["#/", "#/computers"],
  nearby: ["#/"],
  household: ["#/"],
  minority: ["#/", "#/settings?tab=developer"],
  moves: [
    "#/",
    "#/computers",
    `#/computers/${"00a5".repeat(16)}`,
    `#/computers/${"00a3".repeat(16)}`,
    "#/computers?view=membership",
    "#/agents",
    "#/agents/renderer",
    "#/activity",
    "#/activity?range=all",
    "#/activity?view=table",
  ],
  uneven: ["#/computers?view=list", "#/computers?show=rebalance"],
  trouble: [
    "#/",
    "#/agents",
    "#/agents/planner-3",
    "#/agents/planner-3?tab=logs",
    "#/agents/planner-3?tab=try",
    "#/agents/planner-3?tab=terminal",
    "#/agents/planner-3?tab=activity",
    "#/agents/planner-3?tab=settings",
    "#/agents/planner-7",
    "#/agents/site",
    "#/agents/site?tab=data",
    "#/agents?q=nothing",
    "#/agents?view=tree",
    "#/agents/nobody",
    "#/computers?view=list",
    `#/computers/${"00a3".repeat(16)}`,
    "#/computers?view=membership",
    "#/sessions?view=participants",
    "#/sessions",
    ...SESSIONS,
    "#/models",
    "#/auctions",
    "#/auctions?view=costs",
    ...AUCTIONS,
    "#/auctions?view=ledger",
    "#/load",
    "#/load?view=table",
    "#/load?tab=traces",
    "#/jobs",
    "#/jobs?schedule=backup",
    "#/jobs?tab=tasks",
    "#/activity",
    "#/activity?kind=member_down",
    "#/settings",
    "#/settings?tab=notifications",
    "#/settings?tab=alerts",
    "#/settings?tab=secrets",
    "#/settings?tab=data",
    "#/settings?tab=network",
    "#/settings?tab=address",
    "#/settings?tab=changes",
    "#/settings?tab=tokens",
    "#/settings?tab=developer",
  ],
};
