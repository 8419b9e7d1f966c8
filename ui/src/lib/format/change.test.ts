import { expect, test } from "vitest";

import { describeChange } from "./change";

test("missing limit and missing value are shown in words", () => {
  expect(describeChange({ path: "limits.memory_mib", from: "1048576", to: "512" })).toEqual({
    path: "Memory limit (MiB)",
    from: "no limit",
    to: "512",
  });
  expect(describeChange({ path: "runtime.env.UNITS", from: "–", to: "1048576" })).toEqual({
    path: "Variable UNITS",
    from: "not set",
    to: "1048576",
  });
});
