import { describe, expect, it } from "vitest";

import { describeEdit, describeChangeKind, describeValue, formatTarget } from "./setting";

describe("formatting of settings", () => {
  it("shows a value with its unit, and no password", () => {
    const lines = { kind: "count", min: 10, max: 1_000, unit: "lines" } as const;

    expect(describeValue(lines, "200")).toBe("200 lines");
    expect(describeValue({ kind: "duration", min: "1s", max: "12h" }, "5m")).toBe("5 min");
    expect(describeValue({ kind: "mail_server" }, "smtps://ann:pw@example.org")).toBe(
      "example.org",
    );
    expect(describeValue({ kind: "alert_targets" }, "ntfy:https://ntfy.sh/a")).toBe("1 address");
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
