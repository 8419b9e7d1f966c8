import { expect, test } from "vitest";

import { actionLine, auctionLine, commandLineOf, sessionLine } from "./shell";

test("placeholders of a command line are replaced by shell-quoted arguments", () => {
  expect(commandLineOf("agent.move", "greeter", "Ada's laptop")).toBe(
    "covey move greeter 'Ada'\\''s laptop'",
  );
  expect(commandLineOf("session.cancel", 7)).toBe("covey session cancel 7");
  expect(commandLineOf("agent.stop")).toBe("covey stop NAME");
});

test("form of a session or an auction is one command line", () => {
  const plan = {
    protocol: "vote",
    subject: "deploy 2.4",
    participants: ["ada", "ben"],
    options: { rule: "unanimous" },
    answer_timeout_ms: 2_500,
  };
  expect(sessionLine(plan)).toBe(
    "covey session start vote --with ada,ben --about 'deploy 2.4' -o rule=unanimous --answer 2500ms",
  );
  const terms = { kind: "dutch", lot: "60s of a GPU", duration_ms: 30_000, options: { step: 5 } };
  expect(auctionLine(terms)).toBe(
    "covey auction create dutch '60s of a GPU' --for 30s --set step=5",
  );
});

test("command without a verb of its own is sent by its name", () => {
  expect(actionLine("agent.stop")).toBe("covey stop NAME");
  expect(actionLine("ledger.hold")).toBe("covey api ledger.hold JSON");
  expect(actionLine("view.theme")).toBeUndefined();
});
