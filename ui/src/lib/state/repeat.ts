// Polling of values that the node does not push.

/**
 * Polls now and every `intervalMs` milliseconds, and returns a function that stops polling. Requests never
 * overlap, so a slow response cannot replace a newer one. A hidden window does not poll.
 */
export function repeat<T>(
  intervalMs: number,
  read: () => Promise<T>,
  onResponse: (response: T) => void,
): () => void {
  let isActive = true;
  let requestInFlight = false;
  const poll = async () => {
    if (requestInFlight) return;
    requestInFlight = true;
    const response = await read();
    requestInFlight = false;
    if (isActive) onResponse(response);
  };
  void poll();
  const stop = pollWhileVisible(intervalMs, poll);
  return () => {
    isActive = false;
    stop();
  };
}

/**
 * Calls `poll` every `intervalMs` milliseconds while the window is visible, and when the window
 * reappears. Returns a function that stops polling.
 */
export function pollWhileVisible(intervalMs: number, poll: () => Promise<void>): () => void {
  // Unit tests run without a document.
  const page = globalThis.document as Document | undefined;
  const pollIfVisible = () => {
    if (!page?.hidden) void poll();
  };
  const timer = setInterval(pollIfVisible, intervalMs);
  page?.addEventListener("visibilitychange", pollIfVisible);
  return () => {
    clearInterval(timer);
    page?.removeEventListener("visibilitychange", pollIfVisible);
  };
}
