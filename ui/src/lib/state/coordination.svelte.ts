// Coordination state of the cluster, polled once a second while a page shows it.

import { untrack } from "svelte";

import type { CoordinationView, CounterView, VariableRow } from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

import {
  addToCounter,
  tryCommand,
  makeVariable,
  readVariable,
  removeVariable,
  type Result,
  notifyError,
  writeVariable,
} from "./commands";
import { expiring } from "./expiry";
import { link } from "./link.svelte";
import { notify } from "./notices.svelte";
import { pollWhileVisible } from "./repeat";

const POLL_MS = 1_000;

class Coordination {
  /** Local replica of the state; undefined until loaded. */
  view = $state.raw<CoordinationView>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  readonly #isLive = $derived(link().kind === "live");
  #requestInFlight = false;

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    const stop = $effect.root(() => {
      $effect(() => {
        if (!this.#isLive) return;
        untrack(() => void this.#read());
        return pollWhileVisible(POLL_MS, () => this.#read());
      });
    });
    return stop;
  }

  /** Actions of the variable sheet, which shows errors itself. */
  readonly variables = {
    read: ({ name, scope }: VariableRow) => readVariable(name, scope),
    write: ({ name: variable, scope }: VariableRow, value: string, expectedVersion: number) =>
      this.#notifyResult(
        writeVariable({ variable, scope, value, expected: expectedVersion }),
        `${variable} saved`,
      ),
    remove: ({ name: variable, scope }: VariableRow, expectedVersion: number) =>
      this.#notifyResult(
        removeVariable({ variable, scope, expected: expectedVersion }),
        `${variable} removed`,
      ),
  };

  /** Creates a variable. */
  createVariable(draft: Args<"variable.register">) {
    return this.#notifyResult(makeVariable(draft), `${draft.variable} created`);
  }

  /** Adds to a counter, and shows the new value in a notice. */
  async add({ name, scope }: CounterView, by: number): Promise<void> {
    const result = await addToCounter(name, scope, by);
    if (result.ok) notify("ok", `${name} is now ${result.value.value}`);
    else notifyError(result);
    void this.#read();
  }

  /** Shows a notice on success, and polls again. */
  async #notifyResult<T>(request: Promise<Result<T>>, successText: string): Promise<Result<T>> {
    const result = await request;
    if (result.ok) {
      notify("ok", successText);
      void this.#read();
    }
    return result;
  }

  async #read(): Promise<void> {
    if (this.#requestInFlight) return;
    this.#requestInFlight = true;
    const result = await tryCommand("coordination.get", {});
    this.#requestInFlight = false;
    if (result.ok) this.view = result.value;
    this.fault = result.ok ? null : result.text;
  }
}

export const coordination = expiring(new Coordination(), ["view", "fault"]);
