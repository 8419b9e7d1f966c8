import { expect, test } from "vitest";

import { compareClaims } from "./conflict";

test("each field of either claim has a line with both values", () => {
  expect(compareClaims({ port: "80", tags: ["a", "b"] }, { port: "81", zone: "x" })).toEqual([
    { field: "port", kept: "80", dropped: "81" },
    { field: "tags", kept: "a, b", dropped: "–" },
    { field: "zone", kept: "–", dropped: "x" },
  ]);
});
