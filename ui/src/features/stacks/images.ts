// Words for the images of a stack and their updates.

import type { Tone } from "$design/tone";
import { snapshotTime } from "$lib/format/data";
import { describePlaces } from "$lib/format/volumes";
import type { ImageState, UndoView, UnprotectedLocation, UpdateMode } from "$lib/ipc/bindings";

export const IMAGE_STATES = {
  unchecked: { tone: "idle", label: "Not checked" },
  fixed: { tone: "idle", label: "Fixed by its digest" },
  newest: { tone: "ok", label: "Up to date" },
  available: { tone: "active", label: "Update available" },
  skipped: { tone: "warn", label: "Update skipped: it failed or was undone" },
  updating: { tone: "moving", label: "Updating" },
} as const satisfies Record<ImageState, { tone: Tone; label: string }>;

export const UPDATE_MODES = {
  off: { label: "Don't look for them", hint: "Covey checks for new images only when you ask." },
  notify: {
    label: "Tell me",
    hint: "Covey checks for new images once a day, but doesn't download them.",
  },
  automatic: { label: "Install at night" },
} as const satisfies Record<UpdateMode, { label: string; hint?: string }>;

const notRestored = (places: readonly UnprotectedLocation[]) =>
  places.length === 0 ? "" : ` Covey can't restore ${describePlaces(places)}.`;

/** Describes the update of a stack or of one service, for its confirmation. */
export const updateSentence = (subject: string, places: readonly UnprotectedLocation[]): string =>
  `Restarts ${subject} with the newest images, if there are any. If that fails, the old images ` +
  `and the data from before return.${notRestored(places)}`;

/** Describes what undoing an update brings back, and which writes it sets aside. */
export function undoSentence(
  name: string,
  undo: UndoView,
  places: readonly UnprotectedLocation[],
  now: number,
): string {
  const data = undo.with_data
    ? ` and to its data from ${snapshotTime(undo.at, now)}. Everything that it saved since then ` +
      "is set aside, and stays on the Data tab"
    : "";
  const edits = undo.undoes_edits ? " Your other changes to its settings are undone too." : "";
  return `${name} returns to the old images${data}.${edits}${notRestored(places)}`;
}
