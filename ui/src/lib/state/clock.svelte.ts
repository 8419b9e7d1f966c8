// Reactive clock that ticks about once a second, for all displayed ages.

/**
 * Longer than a second, so that the node's frames usually drive the tick: see {@link refreshClock}.
 */
const LONGEST_MS = 1_100;
/** Minimum time between two ticks. */
const LEAST_MS = 700;

let current = $state(Date.now());
let timer = setTimeout(renew, LONGEST_MS);

function renew(): void {
  clearTimeout(timer);
  timer = setTimeout(renew, LONGEST_MS);
  current = Date.now();
}

/**
 * Returns the time in milliseconds since the Unix epoch. A component that reads it is redrawn on
 * each tick.
 */
export function now(): number {
  return current;
}

/** Ticks early if a tick is nearly due. Called for each frame, when the page is redrawn anyway. */
export function refreshClock(): void {
  if (Date.now() - current >= LEAST_MS) renew();
}
