import { expect, test } from "vitest";

import type { AgentBackupView, BackupView } from "$lib/ipc/bindings";

import { agentStanding, clusterStanding, describeRetention } from "./backup";

const HOUR = 3_600_000;
const PHOTOS: AgentBackupView = { name: "photos", taken: 0, bytes: 1, error: null, left_out: [] };
const HEALTHY = {
  repository: "/mnt/usb",
  is_healthy: true,
  progress: null,
  last_complete: 0,
  agents: [PHOTOS],
} as BackupView;

test.each([
  [{}, "ok", "Backed up 1 h ago"],
  [{ repository: null }, "warn", "Not backed up"],
  [{ last_complete: null }, "warn", "No complete backup yet"],
  [{ last_complete: null, progress: {} }, "active", "First backup is running"],
  [{ is_healthy: false }, "warn", "Backup isn't up to date"],
  [{ last_run: { outcome: "failed" } }, "bad", "Last backup failed"],
  [{ last_check: { outcome: "damaged" } }, "bad", "Backup is damaged"],
  [{ agents: [{ left_out: ["/srv"] }] }, "warn", "Backed up 1 h ago, with exceptions"],
])("cluster with %j is %s: %s", (change, tone, label) => {
  expect(clusterStanding({ ...HEALTHY, ...change } as BackupView, HOUR)).toEqual({ tone, label });
});

test("agent is green only with a recent backup of all its files", () => {
  expect(agentStanding(PHOTOS, HOUR).tone).toBe("ok");
  expect(agentStanding(PHOTOS, 72 * HOUR)).toEqual({ tone: "warn", label: "Backed up 3 d ago" });
  expect(agentStanding({ ...PHOTOS, left_out: ["/srv"] }, HOUR).tone).toBe("warn");
  expect(agentStanding({ ...PHOTOS, error: "attic is off" }, HOUR).tone).toBe("bad");
  expect(agentStanding({ ...PHOTOS, taken: null }, HOUR).label).toBe("No backup yet");
});

test("retention omits the periods without backups", () => {
  expect(describeRetention({ daily: 7, weekly: 0, monthly: 2 })).toBe(
    "7 daily and 2 monthly backups",
  );
});
