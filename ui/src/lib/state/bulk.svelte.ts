// Runs one command for several agents. Each succeeds or fails independently.

import { pluralize } from "$lib/format/number";

import { moveArguments, tryCommand, pinOf, type Result } from "./commands";
import { notify } from "./notices.svelte";
import {
  abandon,
  awaitOutcome,
  moving,
  type Operation,
  restarting,
  starting,
  stopping,
} from "./outcome";

/** Command for several agents, as a verb. */
export type BulkVerb = "Stop" | "Resume" | "Restart" | "Move" | "Remove";
export type BulkStep = {
  name: string;
  state: "waiting" | "running" | "done" | "unfinished" | "failed" | "cancelled";
  /** Reason why the step is not done. */
  fault: string;
};

type BulkAction = {
  verb: BulkVerb;
  send: (name: string) => Promise<Result<unknown>>;
  /** Returns undefined for a command that is complete with its reply. */
  follow: (name: string) => Operation | undefined;
};

const STATE_OF_TONE = { ok: "done", warn: "unfinished", bad: "failed" } as const;

const STOP: BulkAction = {
  verb: "Stop",
  send: (name) => tryCommand("agent.stop", { name }),
  follow: stopping,
};
const RESUME: BulkAction = {
  verb: "Resume",
  send: (name) => tryCommand("agent.resume", { name }),
  follow: starting,
};

const moveAction = (targetOf: (name: string) => string | null): BulkAction => ({
  verb: "Move",
  send: (name) => tryCommand("agent.move", moveArguments(name, targetOf(name))),
  follow: (name) => {
    const to = targetOf(name);
    return to === null ? undefined : moving(name, to);
  },
});

class Bulk {
  verb = $state<BulkVerb>("Stop");
  steps = $state<BulkStep[]>([]);
  /** True while commands are being sent. The wait for their outcomes blocks no other command. */
  running = $state(false);

  stop(names: readonly string[]): Promise<void> {
    return this.#run(names, STOP, RESUME);
  }

  resume(names: readonly string[]): Promise<void> {
    return this.#run(names, RESUME, STOP);
  }

  restart(names: readonly string[]): Promise<void> {
    const send = (name: string) => tryCommand("agent.restart", { name });
    return this.#run(names, { verb: "Restart", send, follow: restarting });
  }

  move(names: readonly string[], to: string | null): Promise<void> {
    const pins = new Map(names.map((name) => [name, pinOf(name)]));
    const moveBack = moveAction((name) => pins.get(name) ?? null);
    return this.#run(
      names,
      moveAction(() => to),
      moveBack,
    );
  }

  remove(names: readonly string[]): Promise<void> {
    const send = (name: string) => tryCommand("agent.remove", { name });
    return this.#run(names, { verb: "Remove", send, follow: () => undefined });
  }

  clear(): void {
    this.steps = [];
  }

  /** Runs `action` for each agent. `inverse` is offered as the undo of the accepted commands. */
  async #run(names: readonly string[], action: BulkAction, inverse?: BulkAction): Promise<void> {
    if (this.running) return;
    this.running = true;
    this.verb = action.verb;
    this.steps = names.map((name) => ({ name, state: "waiting", fault: "" }));

    const { steps } = this;
    const accepted = new Map<string, Promise<void>>();
    for (const step of steps) {
      step.state = "running";
      const operation = action.follow(step.name);
      const result = await action.send(step.name);

      if (result.ok) accepted.set(step.name, finish(step, operation));
      else if (result.fault.code === "cancelled") step.state = "cancelled";
      else Object.assign(step, { state: "failed", fault: result.text });
    }
    this.running = false;
    await Promise.all(accepted.values());

    const undo = inverse && (() => this.#run([...accepted.keys()], inverse));
    summarize(action.verb, steps, accepted.size > 0 ? undo : undefined);
  }
}

async function finish(step: BulkStep, operation: Operation | undefined): Promise<void> {
  if (operation === undefined) {
    abandon(step.name);
    step.state = "done";
    return;
  }

  const outcome = await awaitOutcome(operation, null);
  step.state = outcome === undefined ? "cancelled" : STATE_OF_TONE[outcome.tone];
  if (outcome !== undefined && outcome.tone !== "ok") step.fault = outcome.text;
}

function summarize(verb: BulkVerb, steps: readonly BulkStep[], undo?: () => unknown): void {
  const report = (tone: keyof typeof STATE_OF_TONE) => {
    const total = steps.filter(({ state }) => state === STATE_OF_TONE[tone]).length;
    return total === 0
      ? []
      : [{ tone, text: `${pluralize(total, "agent")} ${STATE_OF_TONE[tone]}` }];
  };

  const parts = (["ok", "warn", "bad"] as const).flatMap(report);
  const worst = parts.at(-1);
  if (worst) notify(worst.tone, `${verb}: ${parts.map(({ text }) => text).join(", ")}`, undo);
}

export const bulk = new Bulk();
