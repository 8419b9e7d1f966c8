// Tasks and their distribution over agents, polled once a second while a page shows them.

import { untrack } from "svelte";

import type { BalancerView, NewTaskRequest, StrategyKind, TaskPage } from "$lib/ipc/bindings";
import { pluralize } from "$lib/format/number";

import { tryCommand, runCommand } from "./commands";
import { expiring } from "./expiry";
import { link } from "./link.svelte";
import { pollWhileVisible } from "./repeat";

const POLL_MS = 1_000;
/** Maximum number of tasks shown. */
const MAX_ROWS = 100;

class Tasks {
  /** Newest tasks; undefined until loaded. */
  page = $state.raw<TaskPage>();
  /** Distribution of the tasks; undefined until loaded. */
  balance = $state.raw<BalancerView>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  readonly #isLive = $derived(link().kind === "live");
  #requestInFlight = false;

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    return $effect.root(() => {
      $effect(() => {
        if (!this.#isLive) return;
        untrack(() => void this.#read());
        const stop = pollWhileVisible(POLL_MS, () => this.#read());
        return () => {
          stop();
          this.page = undefined;
          this.balance = undefined;
        };
      });
    });
  }

  async submit(tasks: NewTaskRequest[]): Promise<boolean> {
    const succeeded = await runCommand(
      `${pluralize(tasks.length, "task")} accepted`,
      "task.submit",
      {
        tasks,
      },
    );
    void this.#read();
    return succeeded;
  }

  async cancel(task: number): Promise<void> {
    await runCommand(`Task ${String(task)} cancelled`, "task.cancel", { tasks: [task] });
    void this.#read();
  }

  /** Sets the balancing strategy of one queue, or the default of all queues. */
  async choose(queue: string | null, strategy: StrategyKind, label: string): Promise<void> {
    const scopeText = queue ?? "all queues";
    const args = { strategy, ...(queue === null ? {} : { queue }) };
    await runCommand(`Strategy of ${scopeText}: ${label}`, "balancer.set", args);
    void this.#read();
  }

  /** Previews how the current strategy and `strategy` would spread a burst. */
  preview(queue: string, strategy: StrategyKind, burst: number) {
    return tryCommand("balancer.preview", { capabilities: queue.split("+"), strategy, burst });
  }

  async #read(): Promise<void> {
    if (this.#requestInFlight) return;
    this.#requestInFlight = true;
    const [page, balance] = [
      await tryCommand("task.list", { limit: MAX_ROWS }),
      await tryCommand("balancer.get", {}),
    ];
    this.#requestInFlight = false;
    if (page.ok) this.page = page.value;
    if (balance.ok) this.balance = balance.value;
    this.fault = page.ok ? (balance.ok ? null : balance.text) : page.text;
  }
}

export const tasks = expiring(new Tasks(), ["page", "balance", "fault"]);
