// The guide of each page and of each kind of problem. `guides.test.ts` checks that they exist.

import type { Guide } from "$lib/format/guide";
import type { ProblemKind } from "$lib/ipc/bindings";

import { formatRoute, type Page, type Route } from "./address";
import { route } from "./route.svelte";

export const ALL_GUIDES: Guide = "README.md";

export const PAGE_GUIDES = {
  home: "reference/home.md",
  agents: "explanation/how-covey-works.md#you-say-what-to-run-and-covey-picks-where",
  jobs: "how-to/run-job.md",
  models: "how-to/share-models.md",
  sessions: "explanation/sessions-and-auctions.md#a-session-turns-several-answers-into-one",
  auctions: "how-to/run-auction.md",
  computers: "how-to/add-computer.md",
  backup: "how-to/back-up.md",
  load: "how-to/watch-load.md",
  activity: "how-to/logs-and-shell.md#find-out-why-an-agent-started-stopped-or-moved",
  settings: "how-to/change-settings.md",
} as const satisfies Record<Page, Guide>;

/** Guides that fit better than that of the page: by `page/tab`, or by `page/*` for an open object. */
export const PART_GUIDES: Readonly<Record<string, Guide>> = {
  "agents/*": "how-to/check-uptime.md",
  "agents/compose": "how-to/edit-stack.md#change-a-stack",
  "agents/settings": "how-to/update-and-roll-back.md",
  "agents/logs": "how-to/logs-and-shell.md",
  "agents/terminal": "how-to/logs-and-shell.md#run-a-command-or-a-shell",
  "agents/try": "how-to/watch-agents.md#look-at-one-agent",
  "agents/data": "how-to/restore-files.md",
  "agents/versions": "how-to/update-and-roll-back.md#go-back-to-an-earlier-version",
  "agents/map": "how-to/watch-agents.md",
  "jobs/tasks": "how-to/queue-tasks.md",
  "computers/*": "how-to/fail-over-together.md",
  "computers/membership": "reference/cluster.md#roles",
  "load/traces": "how-to/trace-request.md",
  "settings/notifications": "how-to/notifications.md",
  "settings/alerts": "reference/problems.md#limits",
  "settings/secrets": "how-to/secrets.md",
  "settings/data": "how-to/free-disk-space.md",
  "settings/address": "how-to/floating-ip.md",
  "settings/devices": "how-to/panel-on-phone.md",
  "settings/developer": "reference/coordination.md",
};

export const PROBLEM_GUIDES = {
  address_down: "troubleshooting.md#my-floating-ip-or-domain-doesnt-work",
  admin_claimed: "how-to/replace-lost-computer.md#if-you-lost-your-only-admin",
  agent_unhealthy: "troubleshooting.md#my-service-doesnt-start",
  agent_unplaced: "troubleshooting.md#my-service-doesnt-start",
  backup_failed: "reference/backup.md#problems",
  clock_ahead: "troubleshooting.md#something-else-is-wrong",
  cut_off: "explanation/failover.md#who-lost-the-connection",
  data_conflict: "how-to/resolve-data-conflict.md",
  data_damaged: "how-to/recover-from-disk-errors.md",
  data_unconfirmed: "explanation/data-safety.md#why-data-may-be-out-of-date",
  data_unprotected: "explanation/data-safety.md#is-my-second-copy-complete-and-up-to-date",
  data_waiting: "explanation/data-safety.md#why-a-stack-sometimes-waits",
  disk_failing: "how-to/recover-from-disk-errors.md#a-disk-has-failed",
  disk_full: "how-to/free-disk-space.md",
  duplicate_identity: "troubleshooting.md#my-computers-dont-find-each-other",
  engine_silent: "troubleshooting.md#my-service-doesnt-start",
  files_left_behind: "reference/snapshots.md#leftover-files",
  files_replaced: "how-to/restore-files.md#restore-after-ransomware-or-a-mistake",
  foreign_container: "how-to/adopt-stack.md#4-change-a-few-habits",
  https_failing: "how-to/https.md",
  internal_error: "troubleshooting.md#report-a-bug",
  no_failover: "how-to/fail-over-together.md#see-what-would-continue",
  no_quorum: "explanation/two-computers.md#some-things-wait-for-one-of-the-two",
  no_snapshots: "how-to/choose-protected-folders.md",
  node_down: "explanation/failover.md",
  notifications_failing: "how-to/notifications.md",
  operation_failed: "troubleshooting.md",
  originals_differ: "how-to/bring-stack-home.md",
  port_blocked: "troubleshooting.md#my-service-doesnt-start",
  reservation_contested: "how-to/reserve-computer.md#if-two-people-want-the-same-time",
  schedule_failed: "how-to/schedule-job.md",
  secret_exposed: "how-to/replace-lost-computer.md#4-after-a-theft-change-your-passwords",
  snapshot_failing: "troubleshooting.md#a-computer-failed-and-my-service-didnt-move",
  threshold: "reference/problems.md#limits",
  unknown_network: "how-to/laptops.md#mark-a-network-as-home",
  unreachable: "reference/network-ports.md#how-covey-checks-your-services-addresses",
  update_failed: "how-to/update-and-roll-back.md#if-the-update-fails",
  update_pending: "how-to/update-images.md",
  version_refused: "how-to/update-covey.md#if-a-computer-is-too-old",
} as const satisfies Record<ProblemKind, Guide>;

/** Returns the guide of what a route shows. */
export function guideOf({ page, id, query }: Route): Guide {
  const part = query["tab"] ?? query["view"] ?? "";
  const ofObject = id === null ? undefined : PART_GUIDES[`${page}/*`];
  return PART_GUIDES[`${page}/${part}`] ?? ofObject ?? PAGE_GUIDES[page];
}

/** Returns the address that shows a guide over the current page. */
export const guideHref = (guide: string): string =>
  formatRoute({ ...route(), query: { ...route().query, guide } });

export function openGuide(guide: string): void {
  location.hash = guideHref(guide);
}

/** Loads the guides. Returns undefined if the node that serves the panel does not respond. */
export const loadGuides = () => import("./guideFiles").catch(() => undefined);
