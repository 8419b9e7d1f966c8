// Traced requests: the newest, and the steps of the chosen one.

import type { TraceSpan, TraceSummary } from "$lib/ipc/bindings";

import { ask } from "./commands";

class Traces {
  /** The newest first; null until the node answered. */
  list = $state.raw<readonly TraceSummary[] | null>(null);
  /** Id of the chosen trace. */
  chosen = $state.raw<string | null>(null);
  /** Steps of the chosen trace, each after the step that caused it. */
  spans = $state.raw<readonly TraceSpan[]>([]);
  /** Nodes that did not respond to the last request. Their steps are missing. */
  silent = $state.raw<readonly string[]>([]);
  /** Reason why the last request failed. */
  fault = $state.raw<string | null>(null);

  async load(): Promise<void> {
    const answer = await ask("trace.list", {});
    this.fault = answer.ok ? null : answer.text;
    if (answer.ok) {
      this.list = answer.value.traces;
      this.silent = answer.value.silent;
    }
  }

  async choose(trace: string): Promise<void> {
    this.chosen = trace;
    this.spans = [];
    const answer = await ask("trace.get", { trace });
    if (this.chosen !== trace) return;
    this.fault = answer.ok ? null : answer.text;
    if (answer.ok) this.spans = answer.value.spans;
    this.silent = answer.ok ? answer.value.silent : [];
  }
}

export const traces = new Traces();
