// Animation of the map: messages, migrations and events. Nothing moves without a cause.

import type { Tone } from "$lib/format/agent";
import { appearance } from "$lib/state/appearance.svelte";

import { hasNote, toneColor } from "./draw";
import type { Colors } from "./colors";
import type { Scene } from "./scene";

const FLIGHT_MS = 700;
const RIPPLE_MS = 1_100;
/** Maximum numbers of pulses, from fast machines to slow ones. */
const BUDGETS = [400, 120, 0] as const;
/** If the mean frame time over a second exceeds this, the next smaller budget applies. */
const SLOW_FRAME_MS = 45;

/** Half the size of a link's note, which pulses pass under. */
const NOTE_HALF_SIZE = { x: 24, y: 10 };

/** Animation of an agent's dot from its previous node to the new one. */
type Flight = { from: { x: number; y: number }; to: { x: number; y: number }; start: number };
/** Growing ring around a node that recorded an event. */
type Ripple = { node: string; tone: Tone; start: number };

export class Motion {
  #flights: Flight[] = [];
  #ripples: Ripple[] = [];
  #positions = new Map<string, { x: number; y: number }>();
  /** Index into `BUDGETS`. */
  #level = 0;
  #frames = 0;
  /** Start of the second in which `#frames` are counted. */
  #windowStart = 0;

  /** Records the node of each agent, and animates agents whose node changed. */
  trackAgents(scene: Scene, owners: ReadonlyMap<string, string>, at: number): void {
    const positions = new Map<string, { x: number; y: number; node: string }>();
    for (const dot of scene.dots) {
      positions.set(dot.id, { x: dot.x, y: dot.y, node: owners.get(dot.id) ?? "" });
    }
    const previousPositions = this.#positions as Map<
      string,
      { x: number; y: number; node?: string }
    >;
    for (const [id, position] of positions) {
      const previous = previousPositions.get(id);
      if (
        previous?.node !== undefined &&
        previous.node !== position.node &&
        this.#flights.length < 60
      ) {
        this.#flights.push({ from: previous, to: position, start: at });
      }
    }
    this.#positions = positions;
  }

  ripple(node: string, tone: Tone, at: number): void {
    if (this.#ripples.length < 40) this.#ripples.push({ node, tone, start: at });
  }

  /** Draws the animations above the nodes. Returns `true` if any is running. */
  drawAbove(context: CanvasRenderingContext2D, scene: Scene, colors: Colors, at: number): boolean {
    this.#flights = this.#flights.filter(({ start }) => at - start < FLIGHT_MS);
    this.#ripples = this.#ripples.filter(({ start }) => at - start < RIPPLE_MS);
    context.fillStyle = colors["status-moving"];
    for (const { from, to, start } of this.#flights) {
      const t = easeInOut((at - start) / FLIGHT_MS);
      const x = from.x + (to.x - from.x) * t;
      const lift = Math.sin(Math.PI * t) * Math.min(60, Math.abs(to.x - from.x) * 0.2);
      context.fillRect(x - 3.5, from.y + (to.y - from.y) * t - lift - 3.5, 7, 7);
    }
    for (const { node, tone, start } of this.#ripples) {
      const place = scene.nodes.find((shape) => shape.id === node);
      if (place === undefined) continue;
      const t = (at - start) / RIPPLE_MS;
      context.globalAlpha = 1 - t;
      context.strokeStyle = toneColor(tone, colors);
      context.lineWidth = 2;
      context.beginPath();
      context.arc(place.x, place.y, scene.layout.size * 0.6 + t * 26, 0, 2 * Math.PI);
      context.stroke();
      context.globalAlpha = 1;
    }
    return this.#flights.length > 0 || this.#ripples.length > 0;
  }

  /** Draws the pulses on the links, below the nodes. Returns `true` if any was drawn. */
  drawBelow(context: CanvasRenderingContext2D, scene: Scene, colors: Colors, at: number): boolean {
    this.#adaptBudget(at);
    let remaining: number = BUDGETS[this.#level] ?? 0;
    const maxPerDirection = Math.max(
      1,
      Math.floor(remaining / 2 / Math.max(1, 2 * scene.edges.length)),
    );
    let pulsesDrawn = 0;
    context.fillStyle = colors.accent;
    for (const edge of scene.edges) {
      const length = Math.hypot(edge.x2 - edge.x1, edge.y2 - edge.y1);
      const crossing = crossingMs(edge.rtt_us);
      const showsNote = hasNote(edge, scene);
      const [mx, my] = [(edge.x1 + edge.x2) / 2, (edge.y1 + edge.y2) / 2];
      for (const [rate, isOutbound] of [
        [edge.sent, true],
        [edge.received, false],
      ] as const) {
        const count = Math.min(remaining, maxPerDirection, pulsesFor(rate));
        remaining -= count;
        pulsesDrawn += count;
        for (let i = 0; i < count; i += 1) {
          const t = (at / crossing + i / count) % 1;
          const along = isOutbound ? t : 1 - t;
          const side = isOutbound ? 3 : -3;
          const nx = (-(edge.y2 - edge.y1) / Math.max(1, length)) * side;
          const ny = ((edge.x2 - edge.x1) / Math.max(1, length)) * side;
          const x = edge.x1 + (edge.x2 - edge.x1) * along + nx;
          const y = edge.y1 + (edge.y2 - edge.y1) * along + ny;
          if (
            showsNote &&
            Math.abs(x - mx) < NOTE_HALF_SIZE.x &&
            Math.abs(y - my) < NOTE_HALF_SIZE.y
          )
            continue;
          context.fillRect(x - 1.75, y - 1.75, 3.5, 3.5);
        }
      }
    }
    return pulsesDrawn > 0;
  }

  /** Lowers the budget of pulses on a slow machine, unless the user chose full motion. */
  #adaptBudget(at: number): void {
    if (appearance().motion === "full") {
      this.#level = 0;
      return;
    }
    this.#frames += 1;
    if (this.#windowStart === 0 || at - this.#windowStart > 2_000) {
      this.#windowStart = at;
      this.#frames = 0;
    } else if (at - this.#windowStart >= 1_000) {
      const meanFrameMs = (at - this.#windowStart) / this.#frames;
      if (meanFrameMs > SLOW_FRAME_MS) this.#level = Math.min(BUDGETS.length - 1, this.#level + 1);
      this.#windowStart = at;
      this.#frames = 0;
    }
  }
}

/** Returns the number of pulses, which grows with the logarithm of the message rate. */
export function pulsesFor(rate: number): number {
  return rate <= 0 ? 0 : Math.min(12, Math.ceil(Math.log2(1 + rate)));
}

/**
 * Returns the time that a pulse takes to cross a link. The time grows with the round trip in steps,
 * so that pulses do not jump with each sample.
 */
export function crossingMs(rttUs: number): number {
  if (rttUs < 2_000) return 900;
  return rttUs < 20_000 ? 1_500 : 2_400;
}

function easeInOut(t: number): number {
  return t < 0.5 ? 2 * t * t : 1 - (2 - 2 * t) ** 2 / 2;
}
