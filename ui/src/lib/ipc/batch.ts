// Batches frames that arrive close together, so that the page is drawn once for all of them.

/**
 * Time for which callbacks are collected. A node pushes all its topics within this time, and the
 * delay is imperceptible.
 */
const BATCH_WINDOW_MS = 50;

let pendingCallbacks: (() => void)[] = [];

/** Queues `callback` for the next batch. Callbacks run in order of arrival. */
export function batch(callback: () => void): void {
  pendingCallbacks.push(callback);
  if (pendingCallbacks.length === 1) setTimeout(runBatch, BATCH_WINDOW_MS);
}

function runBatch(): void {
  const callbacks = pendingCallbacks;
  pendingCallbacks = [];
  for (const callback of callbacks) {
    try {
      callback();
    } catch (fault) {
      // A frame that fails must not drop the rest of the batch.
      reportError(fault);
    }
  }
}
