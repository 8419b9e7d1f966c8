// State of the cluster's backup and of this computer's restore, polled while a page shows them.
// Passwords and credentials never enter this store: they live only in the dialog that needs them.

import { untrack } from "svelte";

import type { BackupView, RestoreOutcome, RestoreStatus } from "$lib/ipc/bindings";
import { isOnOtherDevice } from "$lib/ipc/device";

import { adminReason } from "./actions";
import { cluster } from "./cluster.svelte";
import { notifyError, type Result, runCommand, tryCommand } from "./commands";
import { expiring } from "./expiry";
import { notify } from "./notices.svelte";
import { repeat } from "./repeat";

/** Texts for a transfer from a backup: while it runs, and after its success. */
export type TransferTexts = { running: string; done?: string };

const NEW_SHEET_NOTE =
  "The backup is in another folder now. Click Recovery sheet, and print a new one.";

class Backup {
  /** Undefined until loaded. */
  status = $state.raw<Result<BackupView>>();
  /** Undefined until loaded, and where the role does not allow restores. */
  restore = $state.raw<RestoreStatus>();
  /** Transfer that this window has started. */
  ownTransfer = $state.raw<TransferTexts & { id: number }>();
  /** Id of the finished transfer whose report the user has closed. */
  closedTransfer = $state<number>();
  /** Steps that a confirmed or discarded restore has left to the user. */
  notes = $state.raw<readonly string[]>([]);
  /** True while a restore is being confirmed or discarded. */
  isEnding = $state(false);
  /** True if the last sheet was opened with another folder than its own. */
  hasMoved = false;

  readonly view = $derived(this.status?.ok ? this.status.value : undefined);
  /** True in the own window of an admin. A paired device never has the rights of an admin. */
  readonly isAdmin = $derived(cluster.status?.role === "admin" && !isOnOtherDevice());

  /** Polls the state of the backup. Returns a function that stops polling. */
  start(intervalMs: number): () => void {
    return repeat(
      intervalMs,
      () => tryCommand("backup.status", {}),
      (result) => (this.status = result),
    );
  }

  /** Polls the state of the restore on an admin. Returns a function that stops polling. */
  followRestore(intervalMs: number): (() => void) | undefined {
    if (!this.isAdmin) return undefined;

    return untrack(() =>
      repeat(
        intervalMs,
        () => tryCommand("backup.restore_status", {}),
        (result) => (this.restore = result.ok ? result.value : undefined),
      ),
    );
  }

  /** Notes the texts for a transfer that a command has started. Returns the error, or null. */
  track(result: Result<number>, texts: TransferTexts): string | null {
    if (!result.ok) return result.text;

    this.ownTransfer = { id: result.value, ...texts };
    // The numbers start anew when Covey restarts.
    this.closedTransfer = undefined;
    return null;
  }

  async confirm(): Promise<void> {
    const continuesBackup =
      this.restore?.pending?.is_whole_cluster === true && this.view?.repository === null;

    this.isEnding = true;
    const result = await tryCommand("backup.confirm", {}, "Starting what was restored");
    this.#report(result, "Restore confirmed");
    if (result.ok && continuesBackup && this.hasMoved) this.notes = [...this.notes, NEW_SHEET_NOTE];
  }

  async discard(): Promise<void> {
    this.isEnding = true;
    const result = await tryCommand("backup.discard", {}, "Removing what was restored");
    this.#report(result, "Restore discarded");
  }

  #report(result: Result<RestoreOutcome>, text: string): void {
    this.isEnding = false;
    if (!result.ok) return notifyError(result);

    // Otherwise the buttons would come back until the next poll.
    if (this.restore) this.restore = { ...this.restore, pending: null };
    this.notes = result.value.notes;
    notify("ok", text);
  }
}

export const backup = expiring(new Backup(), ["status", "restore"]);

/** Returns the reason why this window may not change or read the backup, or null. */
export const backupReason = (): string | null =>
  isOnOtherDevice() ? "Not available on a paired device." : adminReason();

export const startBackup = () => runCommand("Backup started", "backup.now", {});
export const cancelBackup = () => runCommand("Cancelling…", "backup.cancel", {});
export const checkBackup = (all: boolean) => runCommand("Check started", "backup.check", { all });
export const turnOffBackup = () => runCommand("Backups turned off", "backup.off", {});
export const cancelRestore = () => runCommand("Cancelling…", "backup.cancel_restore", {});

export async function forgetBackups(name: string): Promise<void> {
  const result = await tryCommand("backup.forget", { name }, `Deleting the backups of ${name}`);
  if (result.ok) notify("ok", `Backups of ${name} deleted`);
  else notifyError(result);
}
