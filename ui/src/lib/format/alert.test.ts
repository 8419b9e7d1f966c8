import { expect, test } from "vitest";

import { alertsRaised } from "./alert";

test("alert of a user's rule has the name of the rule", () => {
  const parts = alertsRaised({ own: "late" }, [{ agent: "worker" }]);
  expect(parts).toEqual(["late on ", { agent: "worker" }]);
});

test("alert of a problem has the name of its kind", () => {
  const parts = alertsRaised({ problem: "schedule_failed" }, [{ schedule: "backup" }]);
  expect(parts).toEqual(["Schedule failed: ", "backup"]);
});
