// Bug report with the state of this node, without private data.

import { isRecord } from "$lib/ipc/backend";
import type { EventRecord } from "$lib/ipc/bindings";

import { cluster } from "./cluster.svelte";
import { ask, queryEvents, readNodeLog, readSettings, type Result } from "./commands";

const EVENTS = 500;
/** Number of log lines: about 100 KiB, which fits into a mail. */
const LINES = 1_000;
/** Fields of agents that may hold passwords or the data of programs. */
const PRIVATE = new Set(["command", "env", "files", "tail"]);
/**
 * Matches a URL and captures its host. Credentials may precede the host, and the path of a webhook
 * is a secret.
 */
const URLS = /(https?:\/\/)(?:[^\s/@]*@)?([^\s/?#]+)\S*/gu;
/** Address of a mail server, whose password may contain any character. */
const MAIL_SERVERS = /(smtps?:\/\/)\S*/gu;
/** Fields of events that hold no private data. */
const PUBLIC = ["kind", "name", "node", "cause", "reason", "next", "rule", "severity", "times"];

/** Parts of a report by name. */
export type Report = Record<string, unknown>;

export async function supportReport(): Promise<Report> {
  const [connection, settings, events, log] = await Promise.all([
    ask("doctor.run", {}),
    readSettings(),
    queryEvents({ limit: EVENTS }),
    readNodeLog(cluster.status?.node ?? "", ""),
  ]);
  return {
    status: cluster.status ?? null,
    computers: cluster.nodes,
    agents: withoutPrivate(cluster.agents),
    connection: valueOf(connection),
    settings: withoutPrivate(valueOf(settings)),
    events: events.ok ? events.value.events.map(publicPart) : valueOf(events),
    log: log.ok ? withoutPrivate(log.value.slice(-LINES)) : valueOf(log),
  };
}

const valueOf = (result: Result<unknown>): unknown =>
  result.ok ? result.value : { fault: result.text };

/** `value` with a note in place of each private field, and hosts in place of URLs, at any depth. */
export function withoutPrivate(value: unknown): unknown {
  if (typeof value === "string") {
    return value.replaceAll(MAIL_SERVERS, "$1…").replaceAll(URLS, "$1$2/…");
  }
  if (Array.isArray(value)) return value.map(withoutPrivate);
  if (!isRecord(value)) return value;
  const fields = Object.entries(value).map(([field, inner]) => [
    field,
    PRIVATE.has(field) ? "removed" : withoutPrivate(inner),
  ]);
  return Object.fromEntries(fields) as unknown;
}

/** An event without the texts of applications and people. */
export function publicPart({ origin, seq, stamp, fact }: EventRecord): unknown {
  const kept = Object.entries(fact).filter(([field]) => PUBLIC.includes(field));
  return { origin, seq, stamp, fact: Object.fromEntries(kept) as unknown };
}
