// The state of backups in plain words.

import type {
  AgentBackupView,
  BackupOutcome,
  BackupProgress,
  BackupRetention,
  BackupView,
} from "$lib/ipc/bindings";

import { bytes, pluralize } from "./number";
import { joinList } from "./text";
import { ago } from "./time";

type Standing = { tone: "ok" | "active" | "warn" | "bad"; label: string };

export const OUTCOMES = {
  complete: "complete",
  partial: "incomplete",
  failed: "failed",
  interrupted: "interrupted",
  cancelled: "cancelled",
  damaged: "found damage",
} as const satisfies Record<BackupOutcome, string>;

/** Sums up the backup of the cluster. It is green only if nothing is missing or has failed. */
export function clusterStanding(view: BackupView, now: number): Standing {
  if (view.repository === null) return { tone: "warn", label: "Not backed up" };
  if (view.last_check?.outcome === "damaged") return { tone: "bad", label: "Backup is damaged" };
  if (view.last_complete === null && view.progress !== null)
    return { tone: "active", label: "First backup is running" };
  if (view.last_run?.outcome === "failed") return { tone: "bad", label: "Last backup failed" };
  if (view.last_complete === null) return { tone: "warn", label: "No complete backup yet" };
  if (!view.is_healthy) return { tone: "warn", label: "Backup isn't up to date" };

  const age = ago(view.last_complete, now);
  return view.agents.some(({ left_out }) => left_out.length > 0)
    ? { tone: "warn", label: `Backed up ${age}, with exceptions` }
    : { tone: "ok", label: `Backed up ${age}` };
}

/** Age from which the backup of an agent has missed more than one night. */
const OLD_MS = 2 * 86_400_000;

/** Sums up the backup of one agent, by the age of the data in it. */
export function agentStanding({ taken, error, left_out }: AgentBackupView, now: number): Standing {
  if (taken === null) return { tone: error === null ? "warn" : "bad", label: "No backup yet" };

  const label = `Backed up ${ago(taken, now)}`;
  if (error !== null) return { tone: "bad", label };
  return { tone: left_out.length > 0 || now - taken > OLD_MS ? "warn" : "ok", label };
}

export function describeStep(progress: BackupProgress): string {
  const { step, agent, agents_done, agents_total, awaited_lock } = progress;
  if (awaited_lock) return `Waiting for ${awaited_lock}`;

  switch (step) {
    case "connecting":
      return "Opening the backup";
    case "agents":
      if (agent === null) return "Backing up the agents";
      return `Backing up ${agent} (${Math.min(agents_done + 1, agents_total)} of ${agents_total})`;
    case "cluster":
      return "Backing up settings, schedules and secrets";
    case "pruning":
      return "Removing old backups";
    case "checking":
      return "Checking the backup for damage";
  }
}

export function describeAmounts(progress: BackupProgress): string {
  if (progress.step === "checking") return `${bytes(progress.bytes)} so far`;

  const handled = `${pluralize(progress.files, "file")} (${bytes(progress.bytes)})`;
  return `${handled} so far, ${bytes(progress.uploaded_bytes)} of new data saved`;
}

/** Formats a retention: `7 daily, 4 weekly and 12 monthly backups`. */
export function describeRetention(retention: BackupRetention): string {
  const parts = (["daily", "weekly", "monthly"] as const)
    .filter((period) => retention[period] > 0)
    .map((period) => `${retention[period]} ${period}`);
  return parts.length === 0 ? "Only the newest backup" : `${joinList(parts).join("")} backups`;
}
