// Traced requests: the newest, and the steps of the chosen one.

import type { TraceSpan, TraceSummary } from "$lib/ipc/bindings";

import { tryCommand } from "./commands";

class Traces {
  /** Traces, newest first; null until loaded. */
  list = $state.raw<readonly TraceSummary[] | null>(null);
  /** Id of the chosen trace. */
  selectedId = $state.raw<string | null>(null);
  /** Steps of the chosen trace, each after the step that caused it. */
  spans = $state.raw<readonly TraceSpan[]>([]);
  /** Nodes that did not respond to the last request. Their steps are missing. */
  silentNodes = $state.raw<readonly string[]>([]);
  /** Reason why the last request failed. */
  fault = $state.raw<string | null>(null);

  async load(): Promise<void> {
    const result = await tryCommand("trace.list", {});
    this.fault = result.ok ? null : result.text;
    if (result.ok) {
      this.list = result.value.traces;
      this.silentNodes = result.value.silent;
    }
  }

  async choose(trace: string): Promise<void> {
    this.selectedId = trace;
    this.spans = [];
    const result = await tryCommand("trace.get", { trace });
    if (this.selectedId !== trace) return;
    this.fault = result.ok ? null : result.text;
    if (result.ok) this.spans = result.value.spans;
    this.silentNodes = result.ok ? result.value.silent : [];
  }
}

export const traces = new Traces();
