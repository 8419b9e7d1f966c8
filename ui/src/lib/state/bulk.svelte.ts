// Runs one command for several agents in sequence. Each succeeds or fails independently.

import { pluralize } from "$lib/format/number";

import { tryCommand, pinOf, type Result } from "./commands";
import { notify } from "./notices.svelte";

/** Command for several agents, as a verb. */
export type BulkVerb = "Stop" | "Resume" | "Restart" | "Move" | "Remove";
export type BulkStep = {
  name: string;
  state: "waiting" | "running" | "done" | "failed";
  /** Cause and remedy of a failure. */
  fault: string;
};
type VerbAction = (name: string) => Promise<Result<unknown>>;

const stop: VerbAction = (name) => tryCommand("agent.stop", { name });
const resume: VerbAction = (name) => tryCommand("agent.resume", { name });

class Bulk {
  verb = $state<BulkVerb>("Stop");
  #names = $state.raw<readonly string[]>([]);
  /** Error of each agent handled so far; empty on success. */
  #faults = $state.raw<readonly string[]>([]);

  readonly running = $derived(this.#faults.length < this.#names.length);
  readonly steps = $derived(
    this.#names.map((name, i): BulkStep => {
      const fault = this.#faults[i];
      if (fault === undefined) {
        return { name, state: i === this.#faults.length ? "running" : "waiting", fault: "" };
      }
      return { name, state: fault === "" ? "done" : "failed", fault };
    }),
  );

  stop(names: readonly string[]): Promise<void> {
    return this.#run("Stop", names, stop, ["Resume", resume]);
  }

  resume(names: readonly string[]): Promise<void> {
    return this.#run("Resume", names, resume, ["Stop", stop]);
  }

  restart(names: readonly string[]): Promise<void> {
    return this.#run("Restart", names, (name) => tryCommand("agent.restart", { name }));
  }

  move(names: readonly string[], to: string | null): Promise<void> {
    const pins = new Map(names.map((name) => [name, pinOf(name) ?? null]));
    const moveBack: VerbAction = (name) =>
      tryCommand("agent.move", { name, to: pins.get(name) ?? null });
    return this.#run("Move", names, (name) => tryCommand("agent.move", { name, to }), [
      "Move",
      moveBack,
    ]);
  }

  remove(names: readonly string[]): Promise<void> {
    return this.#run("Remove", names, (name) => tryCommand("agent.remove", { name }));
  }

  clear(): void {
    this.#names = [];
    this.#faults = [];
  }

  /** Runs `action` for each agent. `inverse` is offered as the undo of the successful commands. */
  async #run(
    verb: BulkVerb,
    names: readonly string[],
    action: VerbAction,
    inverse?: [BulkVerb, VerbAction],
  ): Promise<void> {
    if (this.running) return;
    this.verb = verb;
    this.#faults = [];
    this.#names = names;
    for (const name of names) {
      const result = await action(name);
      this.#faults = [...this.#faults, result.ok ? "" : result.text];
    }
    const succeededNames = names.filter((_, i) => this.#faults[i] === "");
    if (inverse === undefined || succeededNames.length === 0) return;
    notify("ok", `${verb}: ${pluralize(succeededNames.length, "agent")} done`, () =>
      this.#run(inverse[0], succeededNames, inverse[1]),
    );
  }
}

export const bulk = new Bulk();
