// Reactive clock that ticks about once a second, for all displayed ages. In a hidden window it ticks
// only with the frames that are drawn.

/**
 * Maximum time between two ticks. It exceeds a second, so that the node's frames usually trigger
 * the tick through {@link refreshClock}.
 */
const MAX_TICK_INTERVAL_MS = 1_100;
/** Minimum time between two ticks. */
const MIN_TICK_INTERVAL_MS = 700;

let currentTime = $state(Date.now());
let timer = setTimeout(onTimeout, MAX_TICK_INTERVAL_MS);

function onTimeout(): void {
  // Unit tests run without a document.
  const page = globalThis.document as Document | undefined;
  if (page?.hidden) timer = setTimeout(onTimeout, MAX_TICK_INTERVAL_MS);
  else tick();
}

function tick(): void {
  clearTimeout(timer);
  timer = setTimeout(onTimeout, MAX_TICK_INTERVAL_MS);
  currentTime = Date.now();
}

/**
 * Returns the time in milliseconds since the Unix epoch. A component that reads it is redrawn on
 * each tick.
 */
export function now(): number {
  return currentTime;
}

/** Ticks early if a tick is nearly due. Called for each frame, when the page is redrawn anyway. */
export function refreshClock(): void {
  if (Date.now() - currentTime >= MIN_TICK_INTERVAL_MS) tick();
}
