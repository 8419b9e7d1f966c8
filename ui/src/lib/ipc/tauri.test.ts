import { afterEach, beforeEach, expect, test, vi } from "vitest";

import { tauriBackend } from "./tauri";

type FrameHandler = (frame: unknown) => void;

const channels = vi.hoisted((): FrameHandler[] => []);

vi.mock("@tauri-apps/api/core", () => ({
  Channel: class {
    constructor(readonly onmessage: FrameHandler) {
      channels.push(onmessage);
    }
  },
  invoke: () => Promise.resolve(1),
}));

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

test("node that sends nothing counts as lost until its next frame", () => {
  const states: string[] = [];
  const backend = tauriBackend();
  backend.onLink(({ kind }) => states.push(kind));
  backend.subscribe("status", {}, () => undefined);
  const send = (): void => channels[0]?.({ kind: "patch", rows: [] });

  for (const ms of [10_000, 10_000, 20_000]) {
    vi.advanceTimersByTime(ms);
    send();
  }

  expect(states).toEqual(["live", "lost", "live"]);
});
