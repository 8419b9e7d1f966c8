// The household backs up to a USB disk, and rehearses the restore on a new installation.

import { Cluster } from "../../support/cluster.mjs";
import { waitForLeader } from "../../support/seed.mjs";
import {
  findDialog,
  photograph,
  press,
  see,
  show,
  WINDOW,
} from "../camera.mjs";
import { attic, kitchen } from "../computers.mjs";

export function prepare() {
  return kitchen.run("covey backup setup /mnt/usb/covey");
}

export const pictures = {
  async backup(page) {
    await show(page, "#/backup", { ...WINDOW, height: 520 });
    await see(page, "saved and verified");
    return page;
  },

  async "backup-sheet"(page) {
    await show(page, "#/backup?do=sheet");
    await see(page, "Restore without Covey");
    return findDialog(page);
  },

  async "backup-restore"(page) {
    const { code } = await kitchen.call("backup.sheet");
    const cluster = new Cluster({ DOCKER_HOST: attic.socket });

    try {
      const node = await cluster.start("new-computer");
      await waitForLeader(node);
      await page.goto(node.panel);
      await show(page, "#/backup?do=restore", WINDOW);

      await page.getByLabel("Recovery sheet or code").fill(code);
      await press(page, "Open the backup");
      await press(page, "Restore everything");
      await see(page, "Gets access to");
      await photograph(findDialog(page), "backup-restore");
    } finally {
      await cluster.end();
    }
  },
};
