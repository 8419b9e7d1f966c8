// Latest report of the doctor, requested when a page shows it and on demand.

import type { DoctorReport } from "$lib/ipc/bindings";

import { ask } from "./commands";

type Doctor = {
  report: DoctorReport | null;
  /** Time of the report, by this computer's clock. */
  at: number | null;
  running: boolean;
  /** Error of the last request. */
  fault: string | null;
};

/** Age from which a report is renewed. A check takes seconds on every interface. */
const RECENT_MS = 60_000;

let current = $state.raw<Doctor>({ report: null, at: null, running: false, fault: null });

export function doctor(): Doctor {
  return current;
}

/** Runs the check unless its last report is recent. */
export async function renewDoctor(): Promise<void> {
  if (current.at === null || Date.now() - current.at > RECENT_MS) await runDoctor();
}

/** Runs the check. The previous report stays until the new one arrives. */
export async function runDoctor(): Promise<void> {
  if (current.running) return;
  current = { ...current, running: true, fault: null };
  const result = await ask("doctor.run", {});
  current = result.ok
    ? { report: result.value, at: Date.now(), running: false, fault: null }
    : { ...current, running: false, fault: result.text };
}
