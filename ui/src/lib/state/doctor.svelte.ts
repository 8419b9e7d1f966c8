// Latest report of the doctor, requested when a page shows it and on demand.

import type { DoctorReport } from "$lib/ipc/bindings";

import { tryCommand } from "./commands";

type DoctorState = {
  report: DoctorReport | null;
  /** Time of the report, by this computer's clock. */
  at: number | null;
  running: boolean;
  /** Error of the last request. */
  fault: string | null;
};

/** Age after which a report is renewed. Reports are reused because a check takes seconds. */
const MAX_REPORT_AGE_MS = 60_000;

let doctorState = $state.raw<DoctorState>({ report: null, at: null, running: false, fault: null });

export function doctor(): DoctorState {
  return doctorState;
}

/** Runs the check unless its last report is recent. */
export async function renewDoctor(): Promise<void> {
  if (doctorState.at === null || Date.now() - doctorState.at > MAX_REPORT_AGE_MS) await runDoctor();
}

/** Runs the check. The previous report stays until the new one arrives. */
export async function runDoctor(): Promise<void> {
  if (doctorState.running) return;
  doctorState = { ...doctorState, running: true, fault: null };
  const result = await tryCommand("doctor.run", {});
  doctorState = result.ok
    ? { report: result.value, at: Date.now(), running: false, fault: null }
    : { ...doctorState, running: false, fault: result.text };
}
