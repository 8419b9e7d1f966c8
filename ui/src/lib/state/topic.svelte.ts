// One subscription as a reactive list of rows.

import { backend } from "$lib/ipc/client";
import { faultSentence } from "$lib/format/fault";
import type { CommandFault, Subscription } from "$lib/ipc/backend";
import type { Frame, TopicName, Topics } from "$lib/ipc/protocol";

import { refreshClock } from "./clock.svelte";
import { Expiry } from "./expiry";
import { emptyTable, applyFrame, changesOnlyNumbers, type Table } from "./frames";
import { isRefusal } from "./privacy";

type Row<Name extends TopicName> = Topics[Name]["row"];
type Order<Row> = (a: Row, b: Row) => number;
type Options<Row> = {
  /** Maximum number of rows of an append-only topic. The oldest rows are dropped. */
  maxRows?: number;
  /** Changes rows in place, which saves thousands of new objects a second. */
  updatesInPlace?: boolean;
  /** Order for the rows of a snapshot. Nearly sorted rows make later sorts fast. */
  order?: Order<Row>;
};

export class Topic<Name extends TopicName> {
  #table = $state.raw<Table<Row<Name>>>(emptyTable());
  /** Rows in order of arrival. Each frame that is drawn replaces the array. */
  readonly rows = $derived<readonly Row<Name>[]>([...this.#table.rows.values()]);
  /** True once a snapshot has arrived. */
  loaded = $state(false);
  /** Time of the newest frame. */
  at = $state(0);
  /** Error of the subscription. */
  fault = $state<string>();
  /** True if the reader lacks the right to read the topic. */
  isRefused = $state(false);

  readonly #name: Name;
  readonly #params: Topics[Name]["params"];
  readonly #maxRows: number;
  readonly #updatesInPlace: boolean;
  readonly #order: Order<Row<Name>> | undefined;
  #subscription: Subscription | undefined;
  /** Ids of the visible rows; null means all rows. */
  #visibleRows: readonly string[] | null = null;
  #hidden = false;
  readonly #expiry = new Expiry(() => {
    this.#table = emptyTable();
    this.loaded = false;
  });

  constructor(
    name: Name,
    params: Topics[Name]["params"],
    { maxRows = Infinity, updatesInPlace = false, order }: Options<Row<Name>> = {},
  ) {
    this.#name = name;
    this.#params = params;
    this.#maxRows = maxRows;
    this.#updatesInPlace = updatesInPlace;
    this.#order = order;
  }

  /** The rows by their ids. */
  get byId(): ReadonlyMap<string, Row<Name>> {
    return this.#table.rows;
  }

  /** Subscribes. Returns a function that unsubscribes. */
  start(): () => void {
    this.#subscribe();
    return this.#expiry.hold(() => {
      this.#subscription?.end();
      this.#subscription = undefined;
    });
  }

  /** Sets the ids of the visible rows; null means all. Metrics of the rest may be stale. */
  see(rows: readonly string[] | null): void {
    this.#visibleRows = rows;
    if (!this.#hidden) this.#subscription?.see(rows);
  }

  /** Sets whether the whole page is hidden. Changed numbers are drawn only when it reappears. */
  setHidden(hidden: boolean): void {
    if (hidden === this.#hidden) return;
    this.#hidden = hidden;
    this.#subscription?.see(hidden ? [] : this.#visibleRows);
    if (hidden) return;
    this.#table = { ...this.#table };
    refreshClock();
  }

  #subscribe(): void {
    this.#subscription?.end();
    const onFault = (fault: CommandFault): void => {
      // The usual timeout message warns of an unknown outcome. That does not apply to a
      // subscription, which changes nothing and which the node retries.
      this.fault = fault.code === "no_answer" ? "No answer yet. Retrying…" : faultSentence(fault);
      this.isRefused = isRefusal(fault);
    };
    const onFrame = (frame: Frame<Row<Name>>): void => {
      if (frame.kind === "snapshot" && this.#order) frame.rows.sort(this.#order);
      const canWait = this.#hidden && changesOnlyNumbers(this.#table.rows, frame);
      const outcome = applyFrame(this.#table, frame, this.#updatesInPlace);
      if (outcome.kind === "gap") {
        // Known rows stay on screen until the snapshot arrives.
        this.#table = { seq: -1, rows: this.#table.rows };
        this.#subscribe();
        return;
      }
      if (outcome.kind === "known") return;
      this.at = frame.at;
      this.loaded = true;
      this.fault = undefined;
      this.isRefused = false;
      if (canWait) {
        // The patch is in the rows. Svelte redraws nothing as long as the table is the same object.
        this.#table.seq = outcome.table.seq;
        return;
      }
      this.#table = this.#trim(outcome.table);
      refreshClock();
    };
    this.#subscription = backend().subscribe(this.#name, this.#params, onFrame, onFault);
    if (this.#hidden) this.#subscription.see([]);
    else if (this.#visibleRows !== null) this.#subscription.see(this.#visibleRows);
  }

  #trim(table: Table<Row<Name>>): Table<Row<Name>> {
    const surplus = table.rows.size - this.#maxRows;
    if (surplus <= 0) return table;
    return { seq: table.seq, rows: new Map([...table.rows].slice(surplus)) };
  }
}
