import { expect, test } from "vitest";

import type { RequestView } from "$lib/ipc/bindings";

import { postpone, withoutPostponed } from "./requests.svelte";

test("computer that asks again is shown again", () => {
  const request: RequestView = {
    ...{ node: "a", name: "lucky-jay", os: "linux", host: null, progress: "open" },
    ...{ digits: "872431", words: ["window", "essay", "iron", "yarn"], expires: 0 },
  };
  const secondRequest = { ...request, digits: "104225" };

  postpone(request);

  expect(withoutPostponed([request])).toEqual([]);
  expect(withoutPostponed([secondRequest])).toEqual([secondRequest]);
});
