// Mounts of a stack: their protection, and the change of a class.

import { MOUNT_CLASSES } from "$lib/format/mounts";
import type { MountClass } from "$lib/ipc/bindings";

import { runCommand, tryCommand } from "./commands";

export const readMounts = (name: string) => tryCommand("data.mounts", { name });

export const setMountClass = (name: string, source: string, choice: MountClass) =>
  runCommand(`${source}: ${MOUNT_CLASSES[choice].label}`, "data.set_mount", {
    name,
    source,
    class: choice,
  });
