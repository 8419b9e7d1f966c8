// Confinement of a program, as the forms of agents, jobs and schedules edit it.

import type { Confinement } from "$lib/ipc/bindings";

export type ConfinementDraft = {
  isOn: boolean;
  /** Folders of the computer that the program may use besides its own. */
  folders: { path: string; writes: boolean }[];
};

export function confinementDraft(confinement?: Partial<Confinement> | null): ConfinementDraft {
  const rows = (paths: readonly string[] | undefined, writes: boolean) =>
    (paths ?? []).map((path) => ({ path, writes }));
  const folders = [...rows(confinement?.read, false), ...rows(confinement?.write, true)];
  return { isOn: confinement != null, folders };
}

/** Returns the field of a specification; no field for a program that is not confined. */
export function confinementField({ isOn, folders }: ConfinementDraft): {
  confinement?: Confinement;
} {
  const paths = (writes: boolean) =>
    folders
      .filter((folder) => folder.writes === writes && folder.path.trim() !== "")
      .map(({ path }) => path.trim());
  return isOn ? { confinement: { read: paths(false), write: paths(true) } } : {};
}

/** Returns the problem of the folders; `undefined` if they are valid. */
export function confinementFault(draft: ConfinementDraft): string | undefined {
  const { read = [], write = [] } = confinementField(draft).confinement ?? {};
  return [...read, ...write].every((path) => path.startsWith("/"))
    ? undefined
    : "Enter the full path of each allowed folder, for example /srv/photos.";
}
