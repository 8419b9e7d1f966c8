import { render } from "svelte/server";
import { expect, test } from "vitest";

import type { AgentSpec, AgentView } from "$lib/ipc/bindings";

import { emptyDraft, toSpec } from "./spec";
import Specification from "./Specification.svelte";

const PRIVATE = "Only computers that may run it can see its command";

test("computer that may run a program sees its command", () => {
  const text = textOf(toSpec({ ...emptyDraft("web"), command: "serve --fast" }) as AgentSpec);

  expect(text).toContain("serve --fast");
  expect(text).not.toContain(PRIVATE);
});

test.each(["web", "container"] as const)("redacted %s has a sentence for its command", (kind) => {
  const spec = toSpec({ ...emptyDraft(kind), image: "notes:1", command: "serve" }) as AgentSpec;

  const text = textOf({ ...spec, redacted: true });

  expect(text).toContain(PRIVATE);
  expect(text).not.toMatch(/<dt[^>]*>Command|serve|health check at/);
});

function textOf(spec: AgentSpec): string {
  const agent = { ...spec, ports: [], pin: null, restarts: 0, owner: "a" } as unknown as AgentView;
  return render(Specification, { props: { agent, spec, nodeName: () => "studio" } }).body;
}
