// Place of this computer's snapshots, polled while a page shows it.

import type { SnapshotDiskView } from "$lib/ipc/bindings";

import { type Result, tryCommand } from "./commands";
import { repeat } from "./repeat";

/** Polling interval; a person watches the progress of a move. */
const POLL_MS = 2_000;

class SnapshotDisk {
  /** Undefined until loaded. */
  view = $state.raw<Result<SnapshotDiskView>>();

  /** Polls the place. Returns a function that stops polling. */
  follow(): () => void {
    return repeat(
      POLL_MS,
      () => tryCommand("data.disk", {}),
      (result) => (this.view = result),
    );
  }

  /** Chooses a folder, or else Covey's own. With `lost`, gives up what is on a missing disk. */
  async chooseDisk(folder: string | undefined, lost: boolean) {
    const choice = folder === undefined ? { lost } : { folder, lost };
    const result = await tryCommand("data.set_disk", choice);
    this.view = await tryCommand("data.disk", {});
    return result;
  }
}

export const snapshotDisk = new SnapshotDisk();
