// Reservations and allowances.

import type { Account, ReservationView, Reserved } from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

import { type Result, runCommand, tryCommand } from "./commands";
import { expiring } from "./expiry";
import { notify } from "./notices.svelte";
import { repeat } from "./repeat";

/** Polling interval. Reservations change seldom, and own changes are read at once. */
const POLL_MS = 2_300;

class Reservations {
  /** Reservations by their start; undefined while they cannot be read. */
  rows = $state.raw<readonly ReservationView[]>();

  /** Present and future reservations. */
  current = $derived(
    this.rows?.filter(({ phase }) => phase === "active" || phase === "booked") ?? [],
  );

  /** Polls the reservations. Returns a function that stops polling. */
  start(): () => void {
    return repeat(
      POLL_MS,
      () => tryCommand("reservation.list", { stale: true }),
      (rows) => (this.rows = rows.ok ? rows.value : undefined),
    );
  }

  async reserve(request: Args<"reservation.create">): Promise<Result<Reserved>> {
    const result = await tryCommand("reservation.create", request);
    if (result.ok && result.value.auctions.length === 0) notify("ok", "Reserved");
    await this.#read();
    return result;
  }

  /** Returns the names of the models that can be reserved. */
  async readModelNames(): Promise<string[]> {
    const result = await tryCommand("model.list", {});
    const rows = result.ok ? result.value.models : [];
    const names = rows.filter(({ is_hosted }) => !is_hosted).map(({ model }) => model);
    return names.filter((name, index) => names.indexOf(name) === index);
  }

  async giveUp(reservation: number): Promise<boolean> {
    const isDone = await runCommand("Reservation given up", "reservation.release", { reservation });
    await this.#read();
    return isDone;
  }

  /** Sets the allowance of each account in turn, up to the first failure; 0 credits end it. */
  async allow(accounts: readonly Account[], amount: number, interval_ms: number): Promise<boolean> {
    const text = amount === 0 ? "Allowance ended" : "Allowance set";
    for (const to of accounts) {
      if (!(await runCommand(text, "allowance.set", { to, amount, interval_ms }))) return false;
    }
    return true;
  }

  async #read(): Promise<void> {
    const rows = await tryCommand("reservation.list", { stale: true });
    if (rows.ok) this.rows = rows.value;
  }
}

export const reservations = expiring(new Reservations(), ["rows"]);
