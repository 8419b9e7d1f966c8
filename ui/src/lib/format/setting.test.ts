import { describe, expect, it } from "vitest";

import { describeEdit, describeChangeKind, kindHint, formatTarget } from "./setting";

describe("formatting of settings", () => {
  it("describes the valid values of a setting", () => {
    expect(kindHint({ kind: "count", min: 10, max: 1_000, unit: "lines" })).toBe(
      "10 to 1,000 lines",
    );
    expect(kindHint({ kind: "count", min: 1, max: 255, unit: "" })).toBe("1 to 255");
    expect(kindHint({ kind: "duration", min: "1s", max: "12h" })).toContain("1s to 12h");
  });

  it("describes an edit and its scope", () => {
    expect(describeEdit({ old: null, new: "1m" })).toBe("not set → 1m");
    expect(describeEdit({ old: "1m", new: null })).toBe("1m → not set");
    expect(formatTarget("cluster", (id) => id)).toBe("for all computers");
    expect(formatTarget({ node: "a" }, () => "otter")).toBe("for otter");
  });

  it("describes the origin of a version", () => {
    expect(describeChangeKind("changed")).toBe("Changed");
    expect(describeChangeKind({ rolled_back: { to: 7 } })).toBe("Rolled back to 7");
  });
});
