// Tests the steps of the checklist.

import { expect, test } from "vitest";

import { autostartAdvice, type Facts, stepsOf } from "./checklist";

test("address is done only while a computer holds it", () => {
  const ip = "192.168.1.250";

  expect(addressStep(undefined)?.text).toContain("sudo");
  expect(addressStep({ ip, state: "held", note: null })?.isDone).toBe(true);
  expect(addressStep({ ip, state: "down", note: null })).toMatchObject({
    isDone: false,
    text: "The address 192.168.1.250 doesn't work yet.",
    action: { to: { page: "settings", query: { tab: "address" } } },
  });
});

test("unknown way of starting comes with a command", () => {
  const advice = autostartAdvice({ id: "a", name: "attic", state: "unknown" });

  expect(advice).toContain("covey autostart install");
});

function addressStep(address: Facts["address"]) {
  const backup = { repository: null, last_complete: null };
  const facts = { starters: [], backup, hasNotifications: false, computers: 2, server: undefined };
  return stepsOf({ ...facts, address }).find(({ key }) => key === "address");
}
