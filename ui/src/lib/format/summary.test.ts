import { expect, test } from "vitest";

import { splitSummary } from "./summary";

test("summary is split without losing a sentence", () => {
  const computers = "2 computers are on, pi.lan sleeps.";
  const data = "A snapshot of wiki is damaged.";
  const leftOut = "Covey takes no snapshots of /srv/a.b, used by wiki.";

  expect(splitSummary(`${computers} ${data} ${leftOut}`)).toEqual({ computers, data, leftOut });
  expect(splitSummary(data)).toEqual({ computers: "", data, leftOut: "" });
});
