// Joining another cluster: the plan is shown first, if there is anything to lose.

import type { JoinPlan } from "$lib/ipc/bindings";
import { matters } from "$lib/format/joining";

import { ask, notifyError } from "./commands";

class Joining {
  /** What a person has to agree to; undefined: nothing waits. */
  plan = $state.raw<JoinPlan>();

  #answer: ((confirmed: boolean) => void) | undefined;

  /** Does `go`, after a person saw what comes along and what stays. */
  async begin(go: () => Promise<boolean>): Promise<boolean> {
    const read = await ask("cluster.plan", {});
    if (!read.ok) {
      notifyError(read);
      return false;
    }
    if (matters(read.value) && !(await this.#confirmed(read.value))) return false;
    return await go();
  }

  /** A person said yes or no. */
  answer(confirmed: boolean): void {
    this.plan = undefined;
    this.#answer?.(confirmed);
    this.#answer = undefined;
  }

  #confirmed(plan: JoinPlan): Promise<boolean> {
    this.answer(false);
    this.plan = plan;
    return new Promise((resolve) => {
      this.#answer = resolve;
    });
  }
}

export const joining = new Joining();
