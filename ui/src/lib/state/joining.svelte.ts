// Joining another cluster. The plan is shown first if anything would be lost.

import type { JoinPlan } from "$lib/ipc/bindings";
import { needsReview } from "$lib/format/joining";

import { ask, notifyError } from "./commands";

class Joining {
  /** Plan that awaits confirmation, if any. */
  plan = $state.raw<JoinPlan>();

  #answer: ((confirmed: boolean) => void) | undefined;

  /** Runs `go` once the user has confirmed the plan. */
  async begin(go: () => Promise<boolean>): Promise<boolean> {
    const read = await ask("cluster.plan", {});
    if (!read.ok) {
      notifyError(read);
      return false;
    }
    if (needsReview(read.value) && !(await this.#confirmed(read.value))) return false;
    return await go();
  }

  /** Passes on the user's answer. */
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
