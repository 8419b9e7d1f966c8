// @vitest-environment happy-dom
import { expect, test } from "vitest";

import { setAppearance } from "$lib/state/appearance.svelte";

import type { Colors } from "./colors";
import { Motion } from "./motion";
import type { Scene } from "./scene";

const scene: Scene = {
  layout: { places: [], size: 40, reach: 40, roomy: false, label: 80 },
  nodes: [],
  dots: [],
  edges: [
    {
      ...{ id: "a", x1: 0, y1: 0, x2: 200, y2: 0, width: 1, broken: false, rtt_us: 300 },
      ...{ sent: 900, received: 900, note: "" },
    },
  ],
};

/**
 * Draws for five seconds with `gap` milliseconds between frames. Returns `true` if the last frame
 * had pulses.
 */
function drawFiveSeconds(motion: Motion, gap: number, start: number): boolean {
  const context = { fillRect: () => undefined } as unknown as CanvasRenderingContext2D;
  let pulses = false;
  for (let at = start; at < start + 5_000; at += gap) {
    pulses = motion.drawBelow(context, scene, {} as Colors, at);
  }
  return pulses;
}

test("pulses end on a machine that draws slowly, unless a person asked for full motion", () => {
  const motion = new Motion();
  expect(drawFiveSeconds(motion, 16, 1_000)).toBe(true);

  expect(drawFiveSeconds(motion, 100, 6_000)).toBe(false);

  setAppearance({ motion: "full" });
  expect(drawFiveSeconds(motion, 100, 11_000)).toBe(true);
});
