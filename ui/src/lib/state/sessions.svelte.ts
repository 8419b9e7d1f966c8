// Sessions, polled while a page shows them.

import { untrack } from "svelte";

import { participantName } from "$lib/format/conversation";
import type {
  ParticipantRecordView,
  ProtocolView,
  SessionRow,
  SessionView,
} from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

import { cluster } from "./cluster.svelte";
import { notifyError, tryCommand, runCommand, type Result } from "./commands";
import { expiring } from "./expiry";
import { link } from "./link.svelte";
import { notify } from "./notices.svelte";
import { pollWhileVisible, repeat } from "./repeat";

/** Polling interval, short enough to follow a running session. */
const POLL_MS = 500;
/** Polling interval of the participants' records, which change only when a session ends. */
const RECORDS_POLL_MS = 5_000;
/** Polling interval of the advice in a question; a model takes seconds to answer. */
const ADVICE_POLL_MS = 2_000;

class Sessions {
  /** Running sessions first; undefined until loaded. */
  rows = $state.raw<readonly SessionRow[]>();
  protocols = $state.raw<readonly ProtocolView[]>([]);
  /** Selected session. */
  selected = $state.raw<SessionView>();
  /** Session that failed to load, with the error. */
  missing = $state.raw<{ session: number; why: string }>();
  /** Records of the participants; undefined until loaded. */
  records = $state.raw<readonly ParticipantRecordView[]>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  readonly #isLive = $derived(link().kind === "live");
  #requestInFlight = false;

  /** Starts polling, with the selected session. Returns a function that stops it. */
  start(getSelection: () => number | null): () => void {
    return $effect.root(() => {
      $effect(() => {
        if (!this.#isLive) return;
        const session = getSelection();
        untrack(() => void this.read(session));
        return pollWhileVisible(POLL_MS, () => this.read(session));
      });
    });
  }

  /** Polls the records of the participants. Returns a function that stops polling. */
  followRecords(): () => void {
    return repeat(
      RECORDS_POLL_MS,
      () => tryCommand("session.records", {}),
      (records) => {
        if (records.ok) this.records = records.value;
      },
    );
  }

  /** Polls one session, apart from the selection. Returns a function that stops polling. */
  follow(session: number, onview: (view: SessionView) => void): () => void {
    return repeat(
      ADVICE_POLL_MS,
      () => tryCommand("session.get", { session }),
      (view) => {
        if (view.ok) onview(view.value);
      },
    );
  }

  /** Starts a session, and returns its number. */
  async begin(plan: Args<"session.start">): Promise<Result<{ session: number }>> {
    const result = await tryCommand("session.start", plan);
    if (result.ok) notify("ok", "Session started");
    return result;
  }

  /** Asks the models, and returns the number of the session. */
  async ask(request: Args<"session.ask">): Promise<Result<{ session: number }>> {
    const result = await tryCommand("session.ask", request);
    if (result.ok) notify("ok", "Session started");
    return result;
  }

  /** Returns the whole subject of a session; undefined after an error, which becomes a notice. */
  async subjectOf({ row, subject_bytes }: SessionView): Promise<string | undefined> {
    if (subject_bytes === undefined) return row.subject;
    const result = await tryCommand("session.subject", { session: row.id });
    if (result.ok) return result.value;
    notifyError(result);
    return undefined;
  }

  cancel = (session: number) => runCommand("Session cancelled", "session.cancel", { session });

  /** Rates the answer of a participant, in percent. */
  assess = (session: number, agent: string, accuracy: number, efficiency: number) =>
    runCommand(`${participantName(agent, cluster.nodes)} rated`, "session.assess", {
      session,
      agent,
      accuracy,
      efficiency,
    });

  /** Loads the list and the selected session. */
  async read(session: number | null): Promise<void> {
    if (this.#requestInFlight) return;
    this.#requestInFlight = true;
    if (this.protocols.length === 0) {
      const protocols = await tryCommand("protocol.list", {});
      if (protocols.ok) this.protocols = protocols.value;
    }
    const rows = await tryCommand("session.list", {});
    if (session !== null) {
      const details = await tryCommand("session.get", { session });
      if (details.ok) this.selected = details.value;
      this.missing = details.ok ? undefined : { session, why: details.text };
    }
    this.#requestInFlight = false;
    if (rows.ok) this.rows = rows.value;
    this.fault = rows.ok ? null : rows.text;
  }
}

export const sessions = expiring(new Sessions(), ["rows", "selected", "fault"]);
