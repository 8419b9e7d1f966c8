// Reservations and allowances, polled while the calendar shows them.

import type { Account, AllowanceView, ReservationView } from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

import { runCommand, tryCommand } from "./commands";
import { expiring } from "./expiry";
import { notify } from "./notices.svelte";
import { repeat } from "./repeat";

const POLL_MS = 1_000;

class Reservations {
  /** Reservations by their start; undefined until loaded. */
  rows = $state.raw<readonly ReservationView[]>();
  allowances = $state.raw<readonly AllowanceView[]>([]);
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    return repeat(
      POLL_MS,
      () =>
        Promise.all([
          tryCommand("reservation.list", { stale: true }),
          tryCommand("allowance.list", { stale: true }),
        ]),
      ([rows, allowances]) => {
        if (rows.ok) this.rows = rows.value;
        if (allowances.ok) this.allowances = allowances.value;
        this.fault = rows.ok ? null : rows.text;
      },
    );
  }

  /** Opens the auctions of time slots. Returns the error message, or null on success. */
  async offerSlots(offer: Args<"reservation.offer">): Promise<string | null> {
    const result = await tryCommand("reservation.offer", offer);
    if (!result.ok) return result.text;
    notify("ok", "Time offered");
    return null;
  }

  /** Returns the names of the models that can be reserved. */
  async readModelNames(): Promise<string[]> {
    const result = await tryCommand("model.list", {});
    const rows = result.ok ? result.value.models : [];
    const names = rows.filter(({ is_hosted }) => !is_hosted).map(({ model }) => model);
    return names.filter((name, index) => names.indexOf(name) === index);
  }

  giveUp = (reservation: number) =>
    runCommand("Reservation given up", "reservation.release", { reservation });
  cancel = (reservation: number) =>
    runCommand("Reservation cancelled", "reservation.cancel", { reservation });

  /** Sets the allowance of each account in turn, up to the first failure; 0 credits end it. */
  async allow(accounts: readonly Account[], amount: number, interval_ms: number): Promise<boolean> {
    const text = amount === 0 ? "Allowance ended" : "Allowance set";
    for (const to of accounts) {
      if (!(await runCommand(text, "allowance.set", { to, amount, interval_ms }))) return false;
    }
    return true;
  }
}

export const reservations = expiring(new Reservations(), ["rows", "allowances", "fault"]);
