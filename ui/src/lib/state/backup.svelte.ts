// State of the cluster's backup and of a restore, polled while a page shows them.
// Passwords and credentials never enter this store: they live only in the dialog that needs them.

import { untrack } from "svelte";

import type { BackupView, RestoreOutcome, RestoreStatus } from "$lib/ipc/bindings";

import { adminReason } from "./actions";
import {
  isOtherComputer,
  notifyError,
  type Result,
  runCommand,
  runCommandOn,
  tryCommand,
  tryCommandOn,
} from "./commands";
import { deviceReason } from "./deviceRole.svelte";
import { expiring } from "./expiry";
import { manageable, mayManage } from "./management";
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
  /** Computer that `restore` is about; undefined stands for this one. */
  restoreNode = $state<string>();
  /** Transfer that this window has started. */
  ownTransfer = $state.raw<TransferTexts & { id: number; node: string | undefined }>();
  /** Id of the finished transfer whose report the user has closed. */
  closedTransfer = $state<number>();
  /** Steps that a confirmed or discarded restore has left to the user. */
  notes = $state.raw<readonly string[]>([]);
  /** True while a restore is being confirmed or discarded. */
  isEnding = $state(false);
  /** True if the last sheet was opened with another folder than its own. */
  hasMoved = false;

  readonly view = $derived(this.status?.ok ? this.status.value : undefined);
  /** True if this window has the rights of an admin. */
  readonly isAdmin = $derived(mayManage());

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
        () => this.#readRestore(),
        ({ node, status }) => {
          // Each computer numbers its own transfers.
          if (node !== this.restoreNode) this.closedTransfer = undefined;
          this.restoreNode = node;
          this.restore = status;
        },
      ),
    );
  }

  /**
   * Returns the restore to show, of all computers that this window manages: the transfer that it
   * has started, until its report is closed, or else a restore that runs or waits.
   */
  async #readRestore() {
    const others = manageable()
      .map(({ id }) => id)
      .filter(isOtherComputer);
    const restores = await Promise.all(
      [undefined, ...others].map(async (node) => {
        const result = await tryCommandOn(node, "backup.restore_status", {});
        return { node, status: result.ok ? result.value : undefined };
      }),
    );

    const latest = restores.find(({ node }) => node === this.ownTransfer?.node);
    if (latest && this.ownTransfer && this.ownTransfer.id !== this.closedTransfer) return latest;

    const open = restores.find(
      ({ status }) => status?.pending ?? status?.transfer?.is_finished === false,
    );
    return open ?? latest ?? { node: undefined, status: restores[0]?.status };
  }

  /** Notes the texts for a transfer that a command has started. Returns the error, or null. */
  track(result: Result<number>, texts: TransferTexts, node: string | undefined): string | null {
    if (!result.ok) return result.text;

    this.ownTransfer = {
      id: result.value,
      node: isOtherComputer(node) ? node : undefined,
      ...texts,
    };
    // The numbers start anew when Covey restarts.
    this.closedTransfer = undefined;
    return null;
  }

  async confirm(): Promise<void> {
    const continuesBackup =
      this.restore?.pending?.is_whole_cluster === true && this.view?.repository === null;

    this.isEnding = true;
    const result = await tryCommandOn(
      this.restoreNode,
      "backup.confirm",
      {},
      "Starting what was restored",
    );
    this.#report(result, "Restore confirmed");
    if (result.ok && continuesBackup && this.hasMoved) this.notes = [...this.notes, NEW_SHEET_NOTE];
  }

  async discard(): Promise<void> {
    this.isEnding = true;
    const result = await tryCommandOn(
      this.restoreNode,
      "backup.discard",
      {},
      "Removing what was restored",
    );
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
export const backupReason = (): string | null => deviceReason() ?? adminReason();

export const startBackup = () => runCommand("Backup started", "backup.now", {});
export const cancelBackup = () => runCommand("Cancelling…", "backup.cancel", {});
export const checkBackup = (all: boolean) => runCommand("Check started", "backup.check", { all });
export const turnOffBackup = () => runCommand("Backups turned off", "backup.off", {});
export const cancelRestore = () =>
  runCommandOn(backup.restoreNode, "Cancelling…", "backup.cancel_restore", {});

export async function forgetBackups(name: string): Promise<void> {
  const result = await tryCommand("backup.forget", { name }, `Deleting the backups of ${name}`);
  if (result.ok) notify("ok", `Backups of ${name} deleted`);
  else notifyError(result);
}
