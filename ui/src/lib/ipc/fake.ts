// Back end for unit tests, with scripted replies and frames.

import { type Backend, CommandFault, type LinkState, type Subscription } from "./backend";
import type { Frame } from "./protocol";

type Reader = {
  topic: string;
  onFrame: (frame: Frame<never>) => void;
  onFault: ((fault: CommandFault) => void) | undefined;
};

export class FakeBackend implements Backend {
  /** Subscriptions so far; `false` for those that ended. */
  readonly readers: (Reader | false)[] = [];
  /** Arguments of all calls to `see`, in order. */
  readonly visibleRowUpdates: (readonly string[] | null)[] = [];
  /** Executed commands, in order. */
  readonly calls: { name: string; args: unknown }[] = [];
  answer: (name: string, args: unknown) => unknown = () => null;

  #setState: (state: LinkState) => void = () => undefined;

  call<Reply>(name: string, args: unknown): Promise<Reply> {
    this.calls.push({ name, args });
    return new Promise((resolve) => {
      resolve(this.answer(name, args) as Reply);
    });
  }

  subscribe(
    topic: string,
    _params: unknown,
    onFrame: (frame: never) => void,
    onFault?: (fault: CommandFault) => void,
  ): Subscription {
    const index = this.readers.push({ topic, onFrame: onFrame as Reader["onFrame"], onFault }) - 1;
    return {
      end: () => {
        this.readers[index] = false;
      },
      see: (rows) => {
        this.visibleRowUpdates.push(rows);
      },
    };
  }

  onLink(listener: (state: LinkState) => void): void {
    this.#setState = listener;
    listener({ kind: "live" });
  }

  retry(): void {
    this.#setState({ kind: "live" });
  }

  /** Pushes a frame to the newest open subscription. */
  push(frame: Frame): void {
    const reader = this.readers.findLast((reader) => reader !== false);
    if (reader) reader.onFrame(frame as Frame<never>);
  }

  failSubscription(fault: CommandFault): void {
    const reader = this.readers.findLast((reader) => reader !== false);
    if (reader) reader.onFault?.(fault);
  }
}
