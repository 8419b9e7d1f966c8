// Wording of the versions of an agent.

import type { Tone } from "$design/tone";
import type { SpecVersionView } from "$lib/ipc/bindings";

type VersionText = { mark?: { tone: Tone; label: string }; note?: string };

/** Returns the mark of a version's state, and a sentence where the mark needs one. */
export function describeVersion({ state }: SpecVersionView): VersionText {
  switch (state.kind) {
    case "current":
      return { mark: { tone: "ok", label: "In use" } };
    case "updating":
      return {
        mark: { tone: "active", label: "Updating" },
        note: `Waiting for ${state.pending.join(", ")} to be healthy with this version.`,
      };
    case "failed":
      return {
        mark: { tone: "bad", label: "Failed" },
        note: `${state.instance}: ${state.reason.replaceAll("`", "")}`,
      };
    case "abandoned":
      return { mark: { tone: "idle", label: "Failed or interrupted" } };
    case "earlier":
      return {};
  }
}

/** States the effect of a rollback to `version`, above all on the data of the agent. */
export function rollbackSentence(
  name: string,
  version: SpecVersionView,
  latest: SpecVersionView,
  hasData: boolean,
): string {
  if (version.state.kind === "current") {
    return `${name} keeps running as it is, and the failed update is no longer reported.`;
  }
  const effect = `${name} is updated to the settings of version ${version.number}, but ports that you have closed stay closed.`;
  if (!hasData) return effect;
  return latest.state.kind === "updating"
    ? `${effect} Changes that the unfinished update made to its data are undone, and kept as a conflict.`
    : `${effect} Its data stays as it is now.`;
}

/** States the effect of a rollback to `version` that also restores its data. */
export const dataRollbackSentence = (name: string, { number }: SpecVersionView): string =>
  `${name} returns to version ${number}, and to the data as that version left it. Everything saved since then is kept as a conflict among its snapshots.`;
