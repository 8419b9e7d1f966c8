// Short notices with the results of commands.

export const NOTICE_LABELS = {
  moving: "In progress",
  ok: "Done",
  warn: "Not finished",
  bad: "Failed",
} as const;

export type Notice = {
  id: number;
  tone: keyof typeof NOTICE_LABELS;
  text: string;
  /** Reverts the action, if possible. */
  undo: (() => unknown) | undefined;
  /** Error code, for a search or a report. */
  code: string | undefined;
  at: number;
};

/** Display time of a success notice: long enough to read two lines. */
const SUCCESS_DISPLAY_MS = 4_000;
/** Display time of a notice with an undo: long enough to notice a mistake and undo it. */
const UNDO_DISPLAY_MS = 10_000;
const ERROR_DISPLAY_MS = 12_000;
/** A long notice stays until it can be read, at 200 words a minute. */
const READING_MS_PER_CHARACTER = 50;

/** Maximum number of past notices. */
const MAX_PAST_NOTICES = 50;

let visibleNotices = $state.raw<readonly Notice[]>([]);
let noticeHistory = $state.raw<readonly Notice[]>([]);
let nextId = 1;

export function notices(): readonly Notice[] {
  return visibleNotices;
}

/** Notices that were shown, newest first. */
export const pastNotices = (): readonly Notice[] => noticeHistory;

export function notify(
  tone: Notice["tone"],
  text: string,
  undo?: () => unknown,
  code?: string,
): void {
  const id = nextId++;
  const notice = { id, tone, text, undo, code, at: Date.now() };
  visibleNotices = [...visibleNotices.slice(-3), notice];
  noticeHistory = [notice, ...noticeHistory.slice(0, MAX_PAST_NOTICES - 1)];
  const successMs = undo === undefined ? SUCCESS_DISPLAY_MS : UNDO_DISPLAY_MS;
  const leastMs = tone === "ok" ? successMs : ERROR_DISPLAY_MS;
  setTimeout(() => dismiss(id), Math.max(leastMs, text.length * READING_MS_PER_CHARACTER));
}

/** Shows an action as in progress, until the returned id is dismissed. */
export function showProgress(action: string, undo?: () => unknown): number {
  const id = nextId++;
  const text = `${action}…`;
  const notice: Notice = { id, tone: "moving", text, undo, code: undefined, at: Date.now() };
  visibleNotices = [...visibleNotices.slice(-3), notice];
  return id;
}

export function dismiss(id: number): void {
  visibleNotices = visibleNotices.filter((notice) => notice.id !== id);
}
