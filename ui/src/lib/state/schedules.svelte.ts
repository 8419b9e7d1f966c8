// Schedules, polled every two seconds while a page shows them.

import type { ScheduleView } from "$lib/ipc/bindings";

import { tryCommand, runCommand } from "./commands";
import { expiring } from "./expiry";
import { repeat } from "./repeat";

const POLL_MS = 2_000;

class Schedules {
  /** Undefined until loaded. */
  list = $state.raw<ScheduleView[]>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    return repeat(
      POLL_MS,
      () => tryCommand("schedule.list", {}),
      (result) => {
        if (result.ok) this.list = result.value;
        this.fault = result.ok ? null : result.text;
      },
    );
  }

  async run(name: string): Promise<void> {
    await runCommand(`${name} started`, "schedule.run", { name });
  }

  async remove(name: string): Promise<void> {
    const succeeded = await runCommand(`Schedule ${name} removed`, "schedule.remove", { name });
    if (succeeded) this.list = this.list?.filter((schedule) => schedule.name !== name);
  }
}

export const schedules = expiring(new Schedules(), ["list", "fault"]);
