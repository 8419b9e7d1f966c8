import { expect, test } from "vitest";

import type { AgentView, FailoverTargetView, ProblemView } from "$lib/ipc/bindings";

import { describeLoss, protectionOf } from "./protection";

const NOW = 10 * 86_400_000;
const backup = { name: "wiki", taken: NOW - 1_000, bytes: 1, error: null, left_out: [] };
const moving = { agent: "wiki", to: "studio", waiting: [], max_loss_s: 60 };
const stranded = { agent: "wiki", to: null, waiting: ["only attic has /srv"] };
const nodeName = (id: string) => id;

test("only an agent that continues and has a whole, recent backup is protected", () => {
  const unprotected = [{ kind: "path" as const, name: "/srv" }];

  expect(judge({ backup }, moving)).toBe("full: Protected");
  expect(judge({}, { agent: "wiki", to: "studio", waiting: [] })).toBe("full: Protected");
  expect(judge({}, moving)).toBe("partial: No backup");
  expect(judge({ backup: { ...backup, taken: 0 } }, moving)).toBe("partial: Old backup");
  expect(judge({ backup: { ...backup, left_out: ["a"] } }, moving)).toBe("partial: Partial backup");
  expect(judge({ backup }, { ...moving, without_services: ["a"] })).toBe(
    "partial: Partial failover",
  );
  expect(judge({ backup }, stranded)).toBe("partial: No failover");
  expect(judge({ unprotected }, stranded)).toBe("none: No failover or backup");
});

test("damaged snapshot overrules a good verdict", () => {
  const damage = { kind: "data_damaged", subject: { agent: "wiki" }, text: "" } as ProblemView;

  expect(judge({ backup }, moving, [damage])).toBe("none: At risk");
});

test("card names the agents that would stop, and the largest loss", () => {
  const describe = (...targets: FailoverTargetView[]) => describeLoss("attic", targets, nodeName);
  const synchronous = { ...moving, max_loss_s: 0 };

  expect(describe(synchronous)).toBe("If attic fails, all agents continue on studio.");
  expect(describe(stranded)).toBe("If attic fails, no agent here continues.");
  expect(describe(moving, { ...synchronous, to: "pi" }, stranded)).toBe(
    "If attic fails, wiki stops. The rest continues elsewhere. Up to 1 min of changes may be lost.",
  );
  expect(describe({ ...synchronous, without_services: ["a"] })).toBe(
    "If attic fails, all agents continue on studio, except some services of wiki.",
  );
});

function judge(
  fields: Partial<AgentView>,
  target: FailoverTargetView,
  problems: ProblemView[] = [],
) {
  const agent = { id: "wiki", node: "attic", ...fields } as AgentView;
  const { level, label } = protectionOf(agent, target, { problems, nodeName, now: NOW });
  return `${level}: ${label}`;
}
