// Polling of values that the node does not push.

/**
 * Polls now and every `ms` milliseconds, and returns a function that stops polling. Requests never
 * overlap, so a slow response cannot replace a newer one.
 */
export function repeat<T>(
  ms: number,
  read: () => Promise<T>,
  take: (answer: T) => void,
): () => void {
  let current = true;
  let asking = false;
  const next = async () => {
    if (asking) return;
    asking = true;
    const answer = await read();
    asking = false;
    if (current) take(answer);
  };
  void next();
  const timer = setInterval(() => void next(), ms);
  return () => {
    current = false;
    clearInterval(timer);
  };
}
