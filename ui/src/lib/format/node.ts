// Formatting of nodes and members.

import type {
  OwnRequestPhase,
  DiskState,
  DiscoveryMethod,
  NodeState,
  NodeView,
  Refusal,
  Role,
  SchedulingView,
} from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { byName } from "./id";

export const NODE_STATES = {
  alive: { label: "Up", tone: "ok" },
  suspect: { label: "Slow", tone: "warn" },
  // "Unreachable" is also true if this computer is the one that is cut off.
  down: { label: "Unreachable", tone: "bad" },
  left: { label: "Shut down", tone: "idle" },
  sleeping: { label: "Sleeping", tone: "idle" },
  resuming: { label: "Resuming", tone: "moving" },
  unseen: { label: "Unknown", tone: "idle" },
} as const satisfies Record<NodeState, { label: string; tone: Tone }>;

/** Label, tone and advice (`now`) for each state of a disk. */
export const DISK_STATES = {
  healthy: { label: "Healthy", tone: "ok", now: "" },
  filling: {
    label: "Restoring",
    tone: "moving",
    now: "Other computers send the data. This takes about a minute.",
  },
  full: {
    label: "Disk full",
    tone: "bad",
    now: "Free some space there. Until then it rejects changes.",
  },
  read_only: {
    label: "Read-only",
    tone: "bad",
    now: "Remount the disk as writable. Until then this computer rejects changes.",
  },
  failing: {
    label: "Disk error",
    tone: "bad",
    now: "Open Covey on that computer to see what went wrong.",
  },
  damaged: {
    label: "Damaged",
    tone: "bad",
    now: "Open Covey on that computer to see what went wrong and how to fix it.",
  },
} as const satisfies Record<DiskState, { label: string; tone: Tone; now: string }>;

/**
 * Returns the status of a node that accepts no agents. A drain takes precedence over leaving and
 * cordoned.
 */
export function schedulingStatus({ leaving, drain }: SchedulingView): {
  label: string;
  tone: Tone;
} {
  if (drain !== null) {
    return drain.remaining > 0
      ? { label: "Emptying", tone: "moving" }
      : { label: "Emptied", tone: "idle" };
  }
  return leaving ? { label: "Leaving", tone: "moving" } : { label: "No new agents", tone: "idle" };
}

/** Returns the most important status of a node: liveness, then disk, then scheduling. */
export function nodeStatus(node: Pick<NodeView, "state" | "disk" | "scheduling" | "away">): {
  label: string;
  tone: Tone;
} {
  if (isReachable(node.state) && node.disk !== "healthy") {
    const { label, tone } = DISK_STATES[node.disk];
    return { label, tone };
  }
  if (node.state === "alive" && node.away === true) return { label: "Away", tone: "warn" };
  return node.state === "alive" && node.scheduling !== undefined
    ? schedulingStatus(node.scheduling)
    : NODE_STATES[node.state];
}

/**
 * Shows whether a node is in sync with the reporting node. Disconnected nodes have no such status.
 */
export function replicationStatus(
  node: Pick<NodeView, "this" | "link">,
): { label: string; tone: Tone } | null {
  if (node.this || node.link === null) return null;
  return node.link.converged
    ? { label: "In sync", tone: "ok" }
    : { label: "Syncing", tone: "moving" };
}

/** Returns `true` if the node's own reports are current. */
export function isReachable(state: NodeState): boolean {
  return state === "alive" || state === "suspect" || state === "resuming";
}

/** Returns `true` if a wake-up signal makes sense. A node that left was shut down on purpose. */
export const canWake = (state: NodeState): boolean => state === "down" || state === "sleeping";

/**
 * Returns the freshness of a node's metrics: `aging` once they are late, `none` once the node is
 * gone.
 */
export function freshness(state: NodeState): "fresh" | "aging" | "none" {
  if (!isReachable(state)) return "none";
  return state === "suspect" ? "aging" : "fresh";
}

/** Describes the effect of a cordon or an uncordon, for its confirmation. */
export const cordonEffect = (name: string, on: boolean): string =>
  on ? `${name} takes no new agents. Running agents stay.` : `${name} takes agents again.`;

/** Returns the time of the last contact; null if there was none since this node started. */
export function lastSeenAt(
  node: Pick<NodeView, "this" | "state" | "since" | "link">,
  now: number,
): number | null {
  if (node.this) return now;
  if (node.link !== null && isReachable(node.state)) return now - node.link.silence_ms;
  return node.state === "unseen" ? null : node.since;
}

/** Host of the first address: `192.168.1.7` of `/ip4/192.168.1.7/tcp/4701`. */
export function addressHost([address]: readonly string[]): string {
  return address?.split("/")[2] ?? "–";
}

/** Returns the hosts of all addresses, each once and without those of the loopback interface. */
export function plainAddresses(addresses: readonly string[]): string[] {
  const hosts = [...new Set(addresses.map((address) => addressHost([address])))];
  const external = hosts.filter((host) => host !== "::1" && !host.startsWith("127."));
  return external.length > 0 ? external : hosts;
}

/** Versions of the nodes that reported one, each once. */
export function versionsOf(nodes: readonly Pick<NodeView, "version">[]): string[] {
  const versions = nodes.map(({ version }) => version);
  return [...new Set(versions)].filter((version) => version !== "");
}

/** Names the computers with an older version than the newest member; undefined without any. */
export function describeBehind(
  nodes: readonly Pick<NodeView, "name" | "version">[],
): string | undefined {
  const newest = versionsOf(nodes).toSorted(byName).at(-1);
  const behind = nodes.filter(({ version }) => version !== "" && version !== newest);
  if (newest === undefined || behind.length === 0) return undefined;
  const names = behind.map(({ name, version }) => `${name} (${version})`).toSorted(byName);
  return `Behind version ${newest}: ${names.join(", ")}.`;
}

export const ROLES = {
  admin: {
    label: "Admin",
    can: "An admin can do everything: run programs on your computers, use your secrets, and add or remove computers.",
  },
  worker: {
    label: "Worker",
    can: "A worker runs and calls agents, but can't start or change them.",
  },
  observer: {
    label: "Observer",
    can: "An observer can only look. It sees no commands, variables or logs.",
  },
} as const satisfies Record<Role, { label: string; can: string }>;

export const ROLE_ORDER = ["admin", "worker", "observer"] as const satisfies Role[];

export const FOUND_BY = {
  mdns: "on this network",
  address: "by address",
  address_book: "seen before",
  same_machine: "on this computer",
  inbound: "contacted this computer",
  dns: "by DNS",
  referred: "through a cluster member",
} as const satisfies Record<DiscoveryMethod, string>;

export const REFUSALS = {
  refused: "Your request was declined.",
  expired: "No response within two minutes. Try again when someone is at that computer.",
  bad_reveal: "Pairing failed a security check. Do not pair over this network.",
  bad_proof: "Invalid invite or join key: it was used, revoked, or has expired. Create a new one.",
  bad_certificate: "Invalid membership certificate. Try again.",
  revoked: "This computer was removed from that cluster.",
  busy: "Too many open requests there. Try again in a minute.",
  cannot_admit:
    "That computer can't add others to the cluster. Ask a computer with the Admin role.",
  no_request: "The request has expired. Try again.",
  member: "This computer is in a cluster with others. Leave it first.",
  cluster_changed: "That computer is not in the cluster that you chose. Try again.",
  not_creator: "Only the computer that created this invite accepts it. Check that it is on.",
  unconfirmed: "Press Codes match on the joining computer first.",
  version: "Incompatible versions of Covey. Update the older one.",
} as const satisfies Record<Refusal, string>;

/**
 * Returns advice that names the computer to update, or generic advice if the peer's version is
 * unknown.
 */
export function updateAdvice(ownVersion: string, peer: { name: string; version?: string }): string {
  const { name, version = ownVersion } = peer;
  const order = byName(ownVersion, version);
  if (order === 0) return REFUSALS.version;
  return order < 0
    ? `Update Covey on this computer: it has version ${ownVersion}, and ${name} has ${version}.`
    : `Update Covey on ${name}: it has version ${version}, and this computer has ${ownVersion}.`;
}

export const REQUEST_PHASES = {
  sent: "Connecting…",
  waiting: "Waiting for approval",
  refused: "Not admitted",
  unreachable: "No response",
} as const satisfies Record<OwnRequestPhase["kind"], string>;

export const OS_LABELS: Record<string, string> = {
  linux: "Linux",
  macos: "macOS",
  windows: "Windows",
};

export function osLabel(os: string): string {
  return OS_LABELS[os] ?? os;
}

/** Returns `true` if `role` has at least the rights of `requiredRole`. */
export function hasRole(role: Role, requiredRole: Role): boolean {
  return ROLE_ORDER.indexOf(role) <= ROLE_ORDER.indexOf(requiredRole);
}
