// The open dialog of the page Backup. A recovery sheet is dropped as soon as its dialog closes.

import type { BackupView, OpenedBackup, RecoverySheet } from "$lib/ipc/bindings";
import { notifyError, tryCommand } from "$lib/state/commands";
import { Place } from "$lib/state/place";

/** `node` is the computer that has opened the backup; undefined stands for this one. */
type Browsing = { kind: "browse"; opened: OpenedBackup; isOwn: boolean; node: string | undefined };
type Dialog =
  | { kind: "form"; view: BackupView }
  | { kind: "sheet"; sheet: RecoverySheet }
  | { kind: "open" }
  | Browsing;

export class BackupDialogs {
  current = $state.raw<Dialog>();
  #lastBrowsing: Browsing | undefined;

  /** Closes the dialog of this kind, unless another one has already taken its place. */
  close(kind: Dialog["kind"]): void {
    if (this.current?.kind === kind) this.current = undefined;
  }

  async showSheet(): Promise<void> {
    const place = new Place();
    const result = await tryCommand("backup.sheet", {});

    if (!result.ok) notifyError(result);
    else if (place.isCurrent()) this.current = { kind: "sheet", sheet: result.value };
  }

  async browseOwn(): Promise<void> {
    const place = new Place();
    const result = await tryCommand("backup.open", {}, "Opening the backup");

    if (!result.ok) notifyError(result);
    else if (place.isCurrent()) this.browse(result.value, true);
  }

  browse(opened: OpenedBackup, isOwn: boolean, node?: string): void {
    this.#lastBrowsing = { kind: "browse", opened, isOwn, node };
    this.current = this.#lastBrowsing;
  }

  /** Returns to the backup that was open last, so that nobody types a sheet twice. */
  browseAgain(): void {
    this.current = this.#lastBrowsing ?? { kind: "open" };
  }
}
