// Paths in snapshots and backups, in which a bind mount has a key such as `db-1f0c9a2e`.

import type { FileListing, MountView } from "$lib/ipc/bindings";

export type MountPlace = Pick<MountView, "source" | "data_path">;

/** Start of a path within a bind mount. The groups are the key, and its part before the hash. */
const MOUNT = /^(?:(?:data\/)?mounts|live)\/(([^/]*)-[0-9a-f]{8})(?=\/|$)/u;
/** Folders that Covey makes, down to that of a mount or a volume. */
const OWN_FOLDER = /^(?:data\/)?(?:mounts|volumes)(?:\/[^/]+)?$/u;

const baseName = (path: string): string => path.slice(path.lastIndexOf("/") + 1);

/** Returns the key of the bind mount that contains a path. */
export const mountKeyOf = (path: string): string | undefined => MOUNT.exec(path)?.[1];

/** Returns a path that starts at the name of its mount, or at its source if two names are equal. */
export function describePath(path: string, mounts: readonly MountPlace[]): string {
  const [start, key, keyName] = MOUNT.exec(path) ?? [];
  if (start === undefined) return path;

  const rest = path.slice(start.length);
  const source = mounts.find(({ data_path }) => data_path === `mounts/${key}`)?.source;
  if (source === undefined) return `${keyName}${rest}`;

  const name = baseName(source);
  const namesakes = mounts.filter((it) => it.data_path !== null && baseName(it.source) === name);
  return `${namesakes.length > 1 ? source : name}${rest}`;
}

/** Like `describePath`, for the last part of a path. */
export function describeFile(path: string, mounts: readonly MountPlace[]): string {
  return MOUNT.exec(path)?.[0] === path ? describePath(path, mounts) : baseName(path);
}

/** Returns the only entry of the folder at `path`, if it merely leads to the user's files. */
export function folderToEnter(
  path: string,
  entries: readonly Pick<FileListing["entries"][number], "name" | "kind">[],
): string | undefined {
  const [only, ...others] = entries;
  if (only?.kind !== "folder" || others.length > 0) return undefined;
  return OWN_FOLDER.test(path === "" ? only.name : `${path}/${only.name}`) ? only.name : undefined;
}
