// Changed fields of a specification, in the words of the form.

import { POLICIES, UNLIMITED_MIB } from "./agent";

/** Changed value at a path such as `limits.memory_mib`. */
export type Change = { path: string; from: string; to: string };

const LABELS = new Map(
  Object.entries({
    capabilities: "Skills",
    "data.synchronous": "Synchronous replication",
    "limits.cpu_percent": "CPU limit (%)",
    "limits.memory_mib": "Memory limit (MiB)",
    "limits.start_ms": "Startup timeout (ms)",
    "limits.stop_ms": "Stop timeout (ms)",
    "placement.capabilities": "Required labels",
    "placement.strategy": "Placement strategy",
    replicas: "Copies",
    "restart.policy": "Restart policy",
    "runtime.command": "Command",
    "runtime.confinement": "Blocked access to your files",
    "runtime.folder": "Working folder",
    secrets: "Secrets",
  }),
);

const PATTERNS = [
  { pattern: /^runtime\.env\.(.+)/u, label: "Variable $1" },
  { pattern: /^runtime\.services\.([^.]+)\.env\.(.+)/u, label: "Variable $2 of $1" },
  { pattern: /^runtime\.services\.([^.]+)\.image$/u, label: "Image of $1" },
  { pattern: /^ports\.[^.]+\.number$/u, label: "Port" },
  { pattern: /^ports\.[^.]+\.reach$/u, label: "Open to" },
  { pattern: /^ports\.[^.]+\.health\.path$/u, label: "Health check path" },
];

const POLICY_WORDS = new Map<string, string>(Object.entries(POLICIES));

/** Returns a change with the label of its field. A rare field keeps its path. */
export function describeChange({ path, from, to }: Change): Change {
  const match = PATTERNS.find(({ pattern }) => pattern.test(path));
  const label = match ? path.replace(match.pattern, match.label) : (LABELS.get(path) ?? path);

  const isPolicy = /^(restart\.policy|runtime\.services\.[^.]+\.restart)$/u.test(path);
  const word = (value: string) => {
    if (path === "data.synchronous") return value === "true" ? "on" : "off";
    if (value === "–") return "not set";
    if (path === "limits.memory_mib" && value === String(UNLIMITED_MIB)) return "no limit";
    return isPolicy ? (POLICY_WORDS.get(value) ?? value) : value;
  };

  return { path: label, from: word(from), to: word(to) };
}
