// Modes that block changes: frozen placement, and the read-only panel.

import { formatDateTime } from "$lib/format/time";

import { appearance, setAppearance } from "./appearance.svelte";
import { cluster } from "./cluster.svelte";
import { runCommand } from "./commands";
import { ownerName } from "./people";
import { go } from "./route.svelte";

/** Mode that stays on until the user ends it. */
export type Mode = { label: string; hint: string; end: () => unknown };

/** Returns `true` if running agents stay on their computers. */
export const isFrozen = (): boolean => cluster.status?.frozen !== undefined;

/** Freezes the placement of agents in the whole cluster, or resumes it. */
export const freezePlacement = (on: boolean): Promise<boolean> =>
  runCommand(
    on ? "Placement frozen: running agents stay on their computers" : "Placement resumed",
    "placement.freeze",
    { on },
    () => freezePlacement(!on),
  );

/** Modes that are on, for the top bar. */
export function modes(): Mode[] {
  const frozen = cluster.status?.frozen;
  const candidates: (Mode | false | undefined)[] = [
    frozen && {
      label: "Placement frozen",
      hint: `Running agents stay on their computers, since ${formatDateTime(frozen.since)} by ${ownerName(frozen.by)}. Click to resume.`,
      end: () => freezePlacement(false),
    },
    cluster.status?.away && {
      label: "Away from home",
      hint: "Other computers' agents don't run here, and no agent is open to this network. Click for details.",
      end: () => go({ page: "computers", query: { view: "membership", do: "portable" } }),
    },
    appearance().observing && {
      label: "Observe only",
      hint: "This panel is read-only. Click to allow changes again.",
      end: () => setAppearance({ observing: false }),
    },
  ];
  return candidates.filter((mode): mode is Mode => typeof mode === "object");
}
