// Sessions, polled while a page shows them.

import { untrack } from "svelte";

import type {
  ParticipantRecordView,
  ProtocolView,
  SessionRow,
  SessionView,
} from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

import { ask, runCommand, type Result } from "./commands";
import { link } from "./link.svelte";
import { notify } from "./notices.svelte";
import { repeat } from "./repeat";

/** Polling interval, short enough to follow a running session. */
const POLL_MS = 500;
/** A record changes with the end of a session. */
const RECORDS_MS = 5_000;

class Sessions {
  /** Running sessions first; undefined until loaded. */
  rows = $state.raw<readonly SessionRow[]>();
  protocols = $state.raw<readonly ProtocolView[]>([]);
  /** Selected session. */
  shown = $state.raw<SessionView>();
  /** Session that failed to load, with the error. */
  missing = $state.raw<{ session: number; why: string }>();
  /** Records of the participants; undefined until loaded. */
  records = $state.raw<readonly ParticipantRecordView[]>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  readonly #live = $derived(link().kind === "live");
  #asking = false;

  /** Starts polling, with the selected session. Returns a function that stops it. */
  start(watched: () => number | null): () => void {
    return $effect.root(() => {
      $effect(() => {
        if (!this.#live) return;
        const session = watched();
        untrack(() => void this.read(session));
        const timer = setInterval(() => void this.read(session), POLL_MS);
        return () => {
          clearInterval(timer);
        };
      });
    });
  }

  /** Polls the records of the participants. Returns a function that stops polling. */
  followRecords(): () => void {
    return repeat(
      RECORDS_MS,
      () => ask("session.records", {}),
      (records) => {
        if (records.ok) this.records = records.value;
      },
    );
  }

  /** Starts a session, and returns its number. */
  async begin(plan: Args<"session.start">): Promise<Result<{ session: number }>> {
    const result = await ask("session.start", plan);
    if (result.ok) notify("ok", `Session ${result.value.session} started`);
    return result;
  }

  cancel = (session: number) =>
    runCommand(`Session ${session} cancelled`, "session.cancel", { session });

  /** Rates the answer of a participant, in percent. */
  assess = (session: number, agent: string, accuracy: number, efficiency: number) =>
    runCommand(`${agent} rated`, "session.assess", { session, agent, accuracy, efficiency });

  /** Loads the list and the selected session. */
  async read(session: number | null): Promise<void> {
    if (this.#asking) return;
    this.#asking = true;
    if (this.protocols.length === 0) {
      const protocols = await ask("protocol.list", {});
      if (protocols.ok) this.protocols = protocols.value;
    }
    const rows = await ask("session.list", {});
    if (session !== null) {
      const shown = await ask("session.get", { session });
      if (shown.ok) this.shown = shown.value;
      this.missing = shown.ok ? undefined : { session, why: shown.text };
    }
    this.#asking = false;
    if (rows.ok) this.rows = rows.value;
    this.fault = rows.ok ? null : rows.text;
  }
}

export const sessions = new Sessions();
