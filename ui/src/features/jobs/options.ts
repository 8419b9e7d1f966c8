// Options that the forms of jobs and schedules share.

import { type ConfinementDraft, confinementDraft } from "$features/files/confinement";
import type { JobSpec } from "$lib/ipc/bindings";

export type JobOptions = {
  /** Id of the computer; empty for any computer. */
  node: string;
  variables: { name: string; value: string }[];
  secrets: string[];
  confinement: ConfinementDraft;
  /** Memory limit in MiB; null for no limit. */
  memoryMib: number | null;
  /** Percent of one CPU; null for no limit. */
  cpuPercent: number | null;
};

export function optionsOf(
  job?: Pick<
    JobSpec,
    "node" | "env" | "secrets" | "confinement" | "memory_mib" | "cpu_percent"
  > | null,
): JobOptions {
  const variables = Object.entries(job?.env ?? {}).map(([name, value]) => ({ name, value }));
  return {
    node: job?.node ?? "",
    variables,
    secrets: [...(job?.secrets ?? [])],
    confinement: confinementDraft(job?.confinement),
    memoryMib: job?.memory_mib ?? null,
    cpuPercent: job?.cpu_percent ?? null,
  };
}

/** Returns the fields of a job for the limits that are set. */
export const limitsOf = ({ memoryMib, cpuPercent }: JobOptions) => ({
  ...(memoryMib === null ? {} : { memory_mib: memoryMib }),
  ...(cpuPercent === null ? {} : { cpu_percent: cpuPercent }),
});

/** Returns the problem of the limits, or null. */
export const limitsFault = ({ memoryMib, cpuPercent }: JobOptions): string | null =>
  [memoryMib, cpuPercent].every((limit) => limit === null || (Number.isInteger(limit) && limit > 0))
    ? null
    : "Enter a whole number above zero for each limit, or leave it empty.";

export const envOf = ({ variables }: JobOptions): Record<string, string> =>
  Object.fromEntries(
    variables
      .filter(({ name }) => name.trim() !== "")
      .map(({ name, value }) => [name.trim(), value]),
  );

/** Returns the problem of the variables, or null. */
export function variablesFault({ variables }: JobOptions): string | null {
  const isValid = ({ name, value }: JobOptions["variables"][number]) =>
    /^[A-Za-z_]\w*$/u.test(name.trim()) || (name.trim() === "" && value === "");
  return variables.every(isValid)
    ? null
    : "Use only letters, digits and underscores in variable names, such as LOG_LEVEL.";
}

/** Turns a typed text into a name that the node accepts; empty if no such name is left. */
export const toName = (text: string): string =>
  text
    .normalize("NFD")
    .replaceAll(/\p{M}/gu, "")
    .toLowerCase()
    .replaceAll(/[^a-z0-9._-]+/gu, "-")
    .replaceAll(/^[._-]+|-+$/gu, "")
    .slice(0, 64);
