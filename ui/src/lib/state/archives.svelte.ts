// Archives of the clusters that this computer left.

import type { ArchiveRow } from "$lib/ipc/bindings";

import { tryCommand } from "./commands";

class Archives {
  rows = $state.raw<readonly ArchiveRow[]>([]);

  /** Loads the list, and keeps the old list on failure. */
  async load(): Promise<void> {
    const list = await tryCommand("archive.list", {});
    if (list.ok) this.rows = list.value;
  }
}

export const archives = new Archives();
