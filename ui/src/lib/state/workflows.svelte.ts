// Workflows, polled every two seconds while a page shows them.

import type { WorkflowRow, WorkflowView } from "$lib/ipc/bindings";

import { tryCommand, runCommand } from "./commands";
import { expiring } from "./expiry";
import { notify } from "./notices.svelte";
import { repeat } from "./repeat";

const POLL_MS = 2_000;

class Workflows {
  /** Undefined until loaded. */
  list = $state.raw<WorkflowRow[]>();
  /** Name of the workflow whose steps are shown. */
  selectedName = $state<string | null>(null);
  /** Steps of the chosen workflow; undefined until loaded. */
  view = $state.raw<WorkflowView>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    const stop = repeat(
      POLL_MS,
      () => tryCommand("workflow.list", {}),
      (result) => {
        if (result.ok) this.list = result.value;
        this.fault = result.ok ? null : result.text;
        void this.#readSteps();
      },
    );
    return () => {
      stop();
      this.list = undefined;
      this.choose(null);
    };
  }

  /** Starts the workflow of a file, and shows its steps. Returns the error, or null. */
  async startFile(path: string): Promise<string | null> {
    const result = await tryCommand("workflow.start_file", { path });
    if (!result.ok) return result.text;
    notify("ok", `Workflow ${result.value.name} started`);
    this.choose(result.value.name);
    return null;
  }

  /** Shows the steps of a workflow, or of none. */
  choose(name: string | null): void {
    this.selectedName = name;
    this.view = undefined;
    void this.#readSteps();
  }

  async cancel(name: string): Promise<void> {
    await runCommand(`Workflow ${name} cancelled`, "workflow.cancel", { name });
  }

  async #readSteps(): Promise<void> {
    const name = this.selectedName;
    if (name === null) return;
    const result = await tryCommand("workflow.get", { name });
    if (result.ok && this.selectedName === name) this.view = result.value;
  }
}

export const workflows = expiring(new Workflows(), ["list", "view", "fault"]);
