import { expect, test } from "vitest";

import { healthSentence } from "./health";

const running = { phase: "running", should_run: true } as const;
const failed = { phase: "failed", should_run: true } as const;
const stopped = { phase: null, should_run: false } as const;
const statusWith = (nodes_alive: number, nodes_known: number) => ({
  nodes_alive,
  nodes_known,
  problems: [],
});

test("headline counts healthy agents and reachable computers, and omits stopped agents", () => {
  expect(healthSentence(statusWith(3, 3), [running, running, stopped])).toBe(
    "All 2 agents are healthy, all 3 computers are reachable",
  );
  expect(healthSentence(statusWith(1, 3), [running, failed])).toBe(
    "1 of 2 agents is healthy, 1 of 3 computers is reachable",
  );
  expect(healthSentence(statusWith(1, 1), [failed])).toBe("1 agent is not healthy");
  expect(healthSentence(statusWith(1, 1), [])).toBe("This computer is ready");
});

test("headline of a computer that is cut off states nothing about others", () => {
  const cutOff = { ...statusWith(1, 3), problems: [{ kind: "cut_off" } as const] };

  expect(healthSentence(cutOff, [running])).toBe("Only this computer is reachable");
});
