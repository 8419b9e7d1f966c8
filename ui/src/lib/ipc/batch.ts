// Batches frames that arrive close together, so that the page is drawn once for all of them.

/** A node pushes all its topics within this time, and the delay is imperceptible. */
const BATCH_MS = 50;

let waiting: (() => void)[] = [];

/** Queues `take` for the next batch. Callbacks run in order of arrival. */
export function batch(take: () => void): void {
  waiting.push(take);
  if (waiting.length === 1) setTimeout(runBatch, BATCH_MS);
}

function runBatch(): void {
  const taken = waiting;
  waiting = [];
  for (const take of taken) {
    try {
      take();
    } catch (fault) {
      // A frame that fails must not drop the rest of the batch.
      reportError(fault);
    }
  }
}
