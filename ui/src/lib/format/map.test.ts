import { expect, test } from "vitest";

import type { MapView } from "$lib/ipc/bindings";

import { mapMark, describeProgress } from "./map";

const queued: MapView = {
  ...{ id: 1, kind: "map", name: "film", command: "render {}", at: 0, total: 40 },
  ...{ succeeded: 12, failed: 1, cancelled: 0, queued: 27, running: {}, renamed: 0 },
  can_resume: false,
  can_repeat: false,
};

test("map is running only while a job of it is", () => {
  const running = { ...queued, running: { a: 2 }, remaining_ms: 200_000 };

  expect(mapMark(queued).label).toBe("Waiting for a free computer");
  expect(mapMark(running).label).toBe("Running");
  expect(describeProgress(running)).toBe("12 of 40 done · 1 failed · about 3 min left");
});
