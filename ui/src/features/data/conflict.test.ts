import { render } from "svelte/server";
import { expect, test } from "vitest";

import type { SnapshotStanding } from "$lib/ipc/bindings";

import Conflict from "./Conflict.svelte";

function renderCard(standing: SnapshotStanding): string {
  const contents = { id: "a4a5b37d", size: 12, files: 2 };
  const origin = { taken: 0, since: null, cause: "", node: "kitchen", nodes: [] };
  const props = {
    name: "wiki",
    snapshot: { ...contents, ...origin, standing },
    newest: undefined,
    now: 0,
    nodeName: (id: string) => id,
    reason: null,
    onopen: () => undefined,
  };
  return render(Conflict, { props }).body;
}

test.each([
  ["unreplicated", "Unreplicated changes on kitchen", true],
  ["last_seconds", "Last seconds of kitchen", false],
  ["conflict", "Conflict: changes set aside on kitchen", false],
] as const)("card for the standing %s has the title %s", (standing, title, promisesWrites) => {
  const card = renderCard(standing);

  expect(card).toContain(title);
  expect(card.includes("keeps every confirmed HTTP write")).toBe(promisesWrites);
});
