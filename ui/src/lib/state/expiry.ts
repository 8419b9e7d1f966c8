// Expiry of rows that no page follows any more, so that a page never opens with old rows as live.

/** Time for which rows outlast their last reader. It covers a change between two pages. */
const GRACE_MS = 3_000;

/** Counts the readers of some rows, and calls `forget` a moment after the last reader has left. */
export class Expiry {
  readonly #forget: () => void;
  #readers = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(forget: () => void) {
    this.#forget = forget;
  }

  /** Keeps the rows until the returned function is called, which also calls `stop`. */
  hold(stop: () => void): () => void {
    this.#readers += 1;
    clearTimeout(this.#timer);
    return () => {
      stop();
      this.#readers -= 1;
      if (this.#readers === 0) this.#timer = setTimeout(this.#forget, GRACE_MS);
    };
  }
}

/** Makes the polled `fields` of a store return to their initial values once polling has stopped. */
export function expiring<Store extends { start: (...args: never[]) => () => void }>(
  store: Store,
  fields: readonly (keyof Store)[],
): Store {
  const initialValues = Object.fromEntries(fields.map((field) => [field, store[field]]));
  const expiry = new Expiry(() => Object.assign(store, initialValues));
  const start = store.start.bind(store);
  return Object.assign(store, { start: (...args: never[]) => expiry.hold(start(...args)) });
}
