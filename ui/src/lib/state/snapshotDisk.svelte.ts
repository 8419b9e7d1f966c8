// Place of one computer's snapshots, polled while a page shows it.

import type { SnapshotDiskView } from "$lib/ipc/bindings";

import { type Result, tryCommandOn } from "./commands";
import { repeat } from "./repeat";

/** Polling interval; a person watches the progress of a move. */
const POLL_MS = 2_000;

export class SnapshotDiskState {
  /** Id of the computer; undefined stands for this one. */
  readonly node: string | undefined;
  /** Undefined until loaded. */
  view = $state.raw<Result<SnapshotDiskView>>();

  constructor(node: string | undefined) {
    this.node = node;
  }

  /** Polls the place. Returns a function that stops polling. */
  follow(): () => void {
    return repeat(
      POLL_MS,
      () => tryCommandOn(this.node, "data.disk", {}),
      (result) => (this.view = result),
    );
  }

  /** Chooses a folder, or else Covey's own. With `lost`, gives up what is on a missing disk. */
  async chooseDisk(folder: string | undefined, lost: boolean) {
    const choice = folder === undefined ? { lost } : { folder, lost };
    const result = await tryCommandOn(this.node, "data.set_disk", choice);
    this.view = await tryCommandOn(this.node, "data.disk", {});
    return result;
  }
}
