// Models, polled every two seconds while a page shows them.

import type { ChatMessage, ModelCatalog, ModelOffer } from "$lib/ipc/bindings";

import { tryCommand, runCommand, type Result } from "./commands";
import { expiring } from "./expiry";
import { repeat } from "./repeat";

const POLL_MS = 2_000;

class Models {
  catalog = $state.raw<ModelCatalog>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    return repeat(
      POLL_MS,
      () => tryCommand("model.list", {}),
      (result) => {
        if (result.ok) this.catalog = result.value;
        this.fault = result.ok ? null : result.text;
      },
    );
  }

  /** Shares a model server of this computer with the cluster. */
  async share({ spec }: ModelOffer): Promise<void> {
    const succeeded = await runCommand(`${spec.name} is shared with the cluster`, "agent.start", {
      spec,
    });
    if (!succeeded || this.catalog === undefined) return;
    const offers = this.catalog.offers.filter((offer) => offer.spec.name !== spec.name);
    this.catalog = { ...this.catalog, offers };
  }

  chat(model: string, messages: ChatMessage[]): Promise<Result<string>> {
    return tryCommand("model.chat", { model, messages });
  }
}

export const models = expiring(new Models(), ["catalog", "fault"]);
