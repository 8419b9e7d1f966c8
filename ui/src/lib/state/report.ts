// Bug report with the state of this node, without private data.

import { isRecord } from "$lib/ipc/backend";
import type { EventRecord } from "$lib/ipc/bindings";

import { cluster } from "./cluster.svelte";
import { tryCommand, queryEvents, readNodeLog, readSettings, type Result } from "./commands";

const MAX_EVENTS = 500;
/** Number of log lines: about 100 KiB, which fits into a mail. */
const MAX_LOG_LINES = 1_000;
/** Fields of agents that may hold passwords or the data of programs. */
const PRIVATE_FIELDS = new Set(["command", "env", "files", "tail"]);
/**
 * Matches a URL and captures its host. Credentials may precede the host, and the path of a webhook
 * is a secret.
 */
const URLS = /(https?:\/\/)(?:[^\s/@]*@)?([^\s/?#]+)\S*/gu;
/** Address of a mail server, whose password may contain any character. */
const MAIL_SERVERS = /(smtps?:\/\/)\S*/gu;
/** Fields of events that hold no private data. */
const PUBLIC_FIELDS = [
  "kind",
  "name",
  "node",
  "cause",
  "reason",
  "next",
  "rule",
  "severity",
  "times",
];

/** Parts of a report by name. */
export type Report = Record<string, unknown>;

export async function supportReport(): Promise<Report> {
  const [connection, settings, events, log] = await Promise.all([
    tryCommand("doctor.run", {}),
    readSettings(),
    queryEvents({ limit: MAX_EVENTS }),
    readNodeLog(cluster.status?.node ?? "", ""),
  ]);
  return {
    status: cluster.status ?? null,
    computers: cluster.nodes,
    agents: withoutPrivate(cluster.agents),
    connection: valueOf(connection),
    settings: withoutPrivate(valueOf(settings)),
    events: events.ok ? events.value.events.map(publicPart) : valueOf(events),
    log: log.ok ? withoutPrivate(log.value.slice(-MAX_LOG_LINES)) : valueOf(log),
  };
}

const valueOf = (result: Result<unknown>): unknown =>
  result.ok ? result.value : { fault: result.text };

/**
 * Returns `value` with private fields replaced by a placeholder and URLs reduced to their hosts, at
 * any depth.
 */
export function withoutPrivate(value: unknown): unknown {
  if (typeof value === "string") {
    return value.replaceAll(MAIL_SERVERS, "$1…").replaceAll(URLS, "$1$2/…");
  }
  if (Array.isArray(value)) return value.map(withoutPrivate);
  if (!isRecord(value)) return value;
  const fields = Object.entries(value).map(([field, inner]) => [
    field,
    PRIVATE_FIELDS.has(field) ? "removed" : withoutPrivate(inner),
  ]);
  return Object.fromEntries(fields) as unknown;
}

/** Returns an event with only its `PUBLIC_FIELDS`, which omits texts of applications and people. */
export function publicPart({ origin, seq, stamp, payload }: EventRecord): unknown {
  const publicEntries = Object.entries(payload).filter(([field]) => PUBLIC_FIELDS.includes(field));
  return { origin, seq, stamp, payload: Object.fromEntries(publicEntries) as unknown };
}
