// Names for the paths in an agent's snapshots and backups. Commands need the real paths.

import { SvelteMap } from "svelte/reactivity";

import { describeFile, describePath, mountKeyOf, type MountPlace } from "$lib/format/dataPath";

import { cluster } from "./cluster.svelte";
import { readMounts } from "./mounts";

const mountsByAgent = new SvelteMap<string, readonly MountPlace[]>();
/** Each entry is `AGENT KEY`, so that a mount that is added later causes a new request. */
const requested = new Set<string>();

export const pathLabel = (name: string, path: string): string =>
  describePath(path, mountsFor(name, path));

export const fileLabel = (name: string, path: string): string =>
  describeFile(path, mountsFor(name, path));

/** Returns the known mounts of an agent, and requests them when a mount is first shown. */
function mountsFor(name: string, path: string): readonly MountPlace[] {
  const key = mountKeyOf(path);
  if (key !== undefined && !requested.has(`${name} ${key}`) && cluster.agent(name)) {
    requested.add(`${name} ${key}`);
    void readMounts(name).then((result) => result.ok && mountsByAgent.set(name, result.value));
  }

  return mountsByAgent.get(name) ?? [];
}
