// What a node tells within one moment, taken in one go: the page is then drawn once for all of it.

/** A node tells its topics one after the other within so many milliseconds; nobody sees the wait. */
const MOMENT_MS = 50;

let waiting: (() => void)[] = [];

/** Runs `take` a moment later, with everything else that came meanwhile, in the order it came. */
export function batch(take: () => void): void {
  waiting.push(take);
  if (waiting.length === 1) setTimeout(takeAll, MOMENT_MS);
}

function takeAll(): void {
  const taken = waiting;
  waiting = [];
  for (const take of taken) {
    try {
      take();
    } catch (fault) {
      // One that cannot be read is no reason to lose the others.
      reportError(fault);
    }
  }
}
