// Joining another cluster. The plan is shown first if anything would be lost.

import type { JoinPlan } from "$lib/ipc/bindings";
import { needsReview } from "$lib/format/joining";

import { tryCommand, notifyError } from "./commands";

class Joining {
  /** Plan that awaits confirmation, if any. */
  plan = $state.raw<JoinPlan>();

  #resolve: ((confirmed: boolean) => void) | undefined;

  /** Runs `action`, after the user has confirmed the plan if it needs a review. */
  async begin(action: () => Promise<boolean>): Promise<boolean> {
    const result = await tryCommand("cluster.plan", {});
    if (!result.ok) {
      notifyError(result);
      return false;
    }
    if (needsReview(result.value) && !(await this.#askForConfirmation(result.value))) return false;
    return await action();
  }

  /** Closes the dialog, and resolves the pending confirmation. */
  answer(confirmed: boolean): void {
    this.plan = undefined;
    this.#resolve?.(confirmed);
    this.#resolve = undefined;
  }

  #askForConfirmation(plan: JoinPlan): Promise<boolean> {
    this.answer(false);
    this.plan = plan;
    return new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }
}

export const joining = new Joining();
