// Tasks and their distribution over agents, polled once a second while a page shows them.

import { untrack } from "svelte";

import type {
  BalancerView,
  JobOutputView,
  JobView,
  NewTaskRequest,
  StrategyKind,
  TaskPage,
} from "$lib/ipc/bindings";
import { counted } from "$lib/format/number";

import { ask, runCommand } from "./commands";
import { link } from "./link.svelte";

const POLL_MS = 1_000;
/** Maximum number of tasks shown. */
const SHOWN = 100;

class Tasks {
  /** Newest tasks; undefined until loaded. */
  page = $state.raw<TaskPage>();
  /** Distribution of the tasks; undefined until loaded. */
  balance = $state.raw<BalancerView>();
  /** The newest jobs. */
  jobs = $state.raw<JobView[]>([]);
  /** Job whose output is read. */
  shown = $state<number | null>(null);
  /** Tail of that output; undefined until loaded. */
  output = $state.raw<JobOutputView>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  readonly #live = $derived(link().kind === "live");
  #asking = false;

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    return $effect.root(() => {
      $effect(() => {
        if (!this.#live) return;
        untrack(() => void this.#read());
        const timer = setInterval(() => void this.#read(), POLL_MS);
        return () => {
          clearInterval(timer);
        };
      });
    });
  }

  async submit(tasks: NewTaskRequest[]): Promise<boolean> {
    const done = await runCommand(`${counted(tasks.length, "task")} accepted`, "task.submit", {
      tasks,
    });
    void this.#read();
    return done;
  }

  async cancel(task: number): Promise<void> {
    await runCommand(`Task ${String(task)} cancelled`, "task.cancel", { tasks: [task] });
    void this.#read();
  }

  /** Shows the output of a job, or of none. */
  show(job: number | null): void {
    this.shown = job;
    this.output = undefined;
    void this.#read();
  }

  /** Sets the balancing strategy of one queue, or the default of all queues. */
  async choose(queue: string | null, strategy: StrategyKind, label: string): Promise<void> {
    const whose = queue ?? "all queues";
    const args = { strategy, ...(queue === null ? {} : { queue }) };
    await runCommand(`Strategy of ${whose}: ${label}`, "balancer.set", args);
    void this.#read();
  }

  /** Previews how the current strategy and `strategy` would spread a burst. */
  preview(queue: string, strategy: StrategyKind, burst: number) {
    return ask("balancer.preview", { capabilities: queue.split("+"), strategy, burst });
  }

  async #read(): Promise<void> {
    if (this.#asking) return;
    this.#asking = true;
    const shown = this.shown;
    const [page, balance, jobs, output] = [
      await ask("task.list", { limit: SHOWN }),
      await ask("balancer.get", {}),
      await ask("job.list", { limit: SHOWN }),
      shown === null ? null : await ask("job.output", { job: shown }),
    ];
    this.#asking = false;
    if (jobs.ok) this.jobs = jobs.value;
    if (output !== null && this.shown === shown) {
      this.output = output.ok ? output.value : { text: output.text, is_cut: false };
    }
    if (page.ok) this.page = page.value;
    if (balance.ok) this.balance = balance.value;
    this.fault = page.ok ? (balance.ok ? null : balance.text) : page.text;
  }
}

export const tasks = new Tasks();
