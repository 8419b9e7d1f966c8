// Schedules, polled every two seconds while a page shows them.

import { describeCron } from "$lib/format/schedule";
import type { ScheduleView } from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

import { tryCommand, runCommand, runSchedule } from "./commands";
import { expiring } from "./expiry";
import { notify } from "./notices.svelte";
import { repeat } from "./repeat";

const POLL_MS = 2_000;

class Schedules {
  /** Undefined until loaded. */
  list = $state.raw<ScheduleView[]>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    const stop = repeat(
      POLL_MS,
      () => tryCommand("schedule.list", {}),
      (result) => {
        if (result.ok) this.list = result.value;
        this.fault = result.ok ? null : result.text;
      },
    );
    return () => {
      stop();
      this.list = undefined;
    };
  }

  /** Adds or changes a schedule. Returns the error, or null. */
  async save(args: Args<"schedule.add">): Promise<string | null> {
    const result = await tryCommand("schedule.add", args);
    if (!result.ok) return result.text;
    notify("ok", `${args.name} runs ${describeCron(args.cron)}`);
    await this.#read();
    return null;
  }

  async #read(): Promise<void> {
    const result = await tryCommand("schedule.list", {});
    if (result.ok) this.list = result.value;
  }

  async run(name: string): Promise<void> {
    await runSchedule(name);
    await this.#read();
  }

  async remove(name: string): Promise<void> {
    const succeeded = await runCommand(`Schedule ${name} removed`, "schedule.remove", { name });
    if (succeeded) this.list = this.list?.filter((schedule) => schedule.name !== name);
  }
}

export const schedules = expiring(new Schedules(), ["list", "fault"]);
