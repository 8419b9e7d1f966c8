import { expect, test } from "vitest";

import type { RequestView } from "$lib/ipc/bindings";

import { postpone, waiting } from "./requests.svelte";

test("computer that asks again is shown again", () => {
  const request: RequestView = {
    ...{ node: "a", name: "lucky-jay", os: "linux", host: null },
    ...{ digits: "872431", words: ["window", "essay", "iron", "yarn"], expires: 0 },
  };
  const next = { ...request, digits: "104225" };

  postpone(request);

  expect(waiting([request])).toEqual([]);
  expect(waiting([next])).toEqual([next]);
});
