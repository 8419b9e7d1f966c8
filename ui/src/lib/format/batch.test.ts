import { expect, test } from "vitest";

import type { BatchView } from "$lib/ipc/bindings";

import { batchMark, describeProgress } from "./batch";

const queued: BatchView = {
  ...{ id: 1, kind: "map", name: "film", command: "render {}", at: 0, total: 40 },
  ...{ succeeded: 12, failed: 1, cancelled: 0, queued: 27, running: {}, renamed: 0 },
  can_resume: false,
};

test("batch is running only while a job of it is", () => {
  const running = { ...queued, running: { a: 2 }, remaining_ms: 200_000 };

  expect(batchMark(queued).label).toBe("Waiting for a free computer");
  expect(batchMark(running).label).toBe("Running");
  expect(describeProgress(running)).toBe("12 of 40 done · 1 failed · about 3 min left");
});
