// Short notices with the results of commands.

export type Notice = {
  id: number;
  tone: "ok" | "bad";
  text: string;
  /** Reverts the action, if possible. */
  undo: (() => unknown) | undefined;
  /** Error code, for a search or a report. */
  code: string | undefined;
  at: number;
};

/** Long enough to read two lines. */
const OK_MS = 4_000;
/** Long enough to notice a mistake and undo it. */
const UNDO_MS = 10_000;
const BAD_MS = 12_000;

/** Maximum number of past notices. */
const PAST = 50;

let current = $state.raw<readonly Notice[]>([]);
let past = $state.raw<readonly Notice[]>([]);
let nextId = 1;

export function notices(): readonly Notice[] {
  return current;
}

/** Notices that were shown, newest first. */
export const pastNotices = (): readonly Notice[] => past;

export function notify(
  tone: Notice["tone"],
  text: string,
  undo?: () => unknown,
  code?: string,
): void {
  const id = nextId++;
  const notice = { id, tone, text, undo, code, at: Date.now() };
  current = [...current.slice(-3), notice];
  past = [notice, ...past.slice(0, PAST - 1)];
  const done = undo === undefined ? OK_MS : UNDO_MS;
  setTimeout(() => dismiss(id), tone === "ok" ? done : BAD_MS);
}

export function dismiss(id: number): void {
  current = current.filter((notice) => notice.id !== id);
}
