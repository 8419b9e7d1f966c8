// Drawing of the static layers of the map: links below the pulses; nodes, names and dots above.

import type { Tone } from "$lib/format/agent";
import { NODE_STATES } from "$lib/format/node";

import type { Colors } from "./colors";
import { hasRoomForNotes, rimOf } from "./layout";
import type { Dot, Edge, NodeShape, Scene } from "./scene";

const TONE_COLORS = {
  ok: "status-ok",
  active: "status-active",
  warn: "status-warn",
  bad: "status-bad",
  moving: "status-moving",
  idle: "status-idle",
} as const satisfies Record<Tone, keyof Colors>;

/** Minimum length of a link with a note, in pixels. The table shows all notes. */
const MIN_LENGTH_FOR_NOTE = 36;
/** Spacing of the hatch lines, in pixels. */
const HATCH_SPACING = 5;

export function toneColor(tone: Tone, colors: Colors): string {
  return colors[TONE_COLORS[tone]];
}

/** Returns `true` if the link has a note and is long enough to show it. */
export function hasNote({ x1, y1, x2, y2, note }: Edge, { layout }: Scene): boolean {
  return note !== "" && layout.roomy && Math.hypot(x2 - x1, y2 - y1) >= MIN_LENGTH_FOR_NOTE;
}

export function drawLinks(context: CanvasRenderingContext2D, scene: Scene, colors: Colors): void {
  for (const edge of scene.edges) drawEdge(context, edge, scene, colors);
}

export function drawNodes(context: CanvasRenderingContext2D, scene: Scene, colors: Colors): void {
  for (const node of scene.nodes) drawNode(context, node, scene, colors);
  stampDots(context, scene, colors);
}

/** Draws dots from six cached sprites, which is ten times faster than a path for each dot. */
function stampDots(context: CanvasRenderingContext2D, scene: Scene, colors: Colors): void {
  const radius = scene.layout.size < 28 ? 2.2 : 3.4;
  const side = Math.ceil(radius * 3);
  const ratio = context.getTransform().a;
  const stamps = new Map<Tone, HTMLCanvasElement>();
  for (const dot of scene.dots) {
    let stamp = stamps.get(dot.tone);
    if (stamp === undefined) {
      stamp = document.createElement("canvas");
      stamp.width = stamp.height = Math.ceil(side * ratio);
      const brush = stamp.getContext("2d");
      brush?.scale(ratio, ratio);
      if (brush) drawDot(brush, { ...dot, x: side / 2, y: side / 2 }, radius, colors);
      stamps.set(dot.tone, stamp);
    }
    context.drawImage(stamp, dot.x - side / 2, dot.y - side / 2, side, side);
  }
}

function drawEdge(
  context: CanvasRenderingContext2D,
  edge: Edge,
  scene: Scene,
  colors: Colors,
): void {
  context.strokeStyle = edge.broken ? colors["status-warn"] : colors["map-edge"];
  context.lineWidth = edge.width;
  context.setLineDash(edge.broken ? [4, 4] : []);
  context.beginPath();
  context.moveTo(edge.x1, edge.y1);
  context.lineTo(edge.x2, edge.y2);
  context.stroke();
  context.setLineDash([]);
  if (!hasNote(edge, scene)) return;
  const x = edge.x1 + (edge.x2 - edge.x1) * 0.5;
  const y = edge.y1 + (edge.y2 - edge.y1) * 0.5;
  context.font = '11px "Inter Variable", sans-serif';
  const width = context.measureText(edge.note).width + 8;
  context.fillStyle = colors.surface;
  context.fillRect(x - width / 2, y - 8, width, 16);
  context.fillStyle = colors["text-quiet"];
  context.textAlign = "center";
  context.textBaseline = "middle";
  context.fillText(edge.note, x, y + 0.5);
}

function drawNode(
  context: CanvasRenderingContext2D,
  node: NodeShape,
  { layout }: Scene,
  colors: Colors,
): void {
  const { size, reach, roomy } = layout;
  const left = node.x - size / 2;
  const top = node.y - size / 2;
  const radius = Math.max(3, size * 0.2);
  context.fillStyle = colors.surface;
  context.beginPath();
  context.arc(node.x, node.y, rimOf(layout), 0, 2 * Math.PI);
  context.fill();

  context.save();
  context.beginPath();
  context.roundRect(left, top, size, size, radius);
  context.clip();
  context.fillStyle = colors["map-node"];
  context.fillRect(left, top, size, size);
  if (node.fill === null) hatch(context, { left, top, size }, colors);
  else {
    context.globalAlpha = node.aging ? 0.5 : 1;
    context.fillStyle = colors["map-fill"];
    context.fillRect(left, top + size * (1 - node.fill), size, size * node.fill);
  }
  context.restore();

  const borderColor = {
    alive: node.this ? colors.accent : colors["line-strong"],
    suspect: colors["status-warn"],
    down: colors["status-bad"],
    left: colors["status-idle"],
    sleeping: colors["status-idle"],
    resuming: colors["line-strong"],
    unseen: colors["status-idle"],
  }[node.state];
  context.strokeStyle = borderColor;
  context.lineWidth = node.this || node.state === "down" ? 2 : 1.5;
  context.setLineDash(node.state === "alive" || node.state === "down" ? [] : [3, 3]);
  context.beginPath();
  context.roundRect(left, top, size, size, radius);
  context.stroke();
  context.setLineDash([]);
  if (node.state === "down") drawCross(context, node, size * 0.2, colors);

  context.textAlign = "center";
  context.textBaseline = "alphabetic";
  const nameY = node.y + reach + (roomy ? 15 : 11);
  context.font = `${node.this ? 640 : 480} ${roomy ? 13 : 11}px "Inter Variable", sans-serif`;
  context.fillStyle = node.state === "alive" ? colors.text : colors["text-quiet"];
  const name = truncateToWidth(context, node.name, layout.label);
  drawOutlinedText(context, name, node.x, nameY, colors);
  if (!hasRoomForNotes(layout)) return;
  const overflowNote = node.hidden > 0 ? `+${node.hidden} agents` : "";
  const aliveCaption =
    [node.badge, overflowNote].filter((part) => part !== "").join(" · ") || node.note;
  const caption =
    node.state === "alive" ? aliveCaption : NODE_STATES[node.state].label.toLowerCase();
  context.font = '11px "Inter Variable", sans-serif';
  context.fillStyle = colors["text-quiet"];
  drawOutlinedText(
    context,
    truncateToWidth(context, caption, layout.label),
    node.x,
    nameY + 15,
    colors,
  );
}

/** Hatches a node without data, because an empty node would look like a value of zero. */
function hatch(
  context: CanvasRenderingContext2D,
  { left, top, size }: { left: number; top: number; size: number },
  colors: Colors,
): void {
  context.strokeStyle = colors["map-fill"];
  context.lineWidth = 1.5;
  context.beginPath();
  for (let x = left - size; x < left + size; x += HATCH_SPACING) {
    context.moveTo(x, top + size);
    context.lineTo(x + size, top);
  }
  context.stroke();
}

/** Draws a text with an outline in the background colour, so that it is legible over a link. */
function drawOutlinedText(
  context: CanvasRenderingContext2D,
  text: string,
  x: number,
  y: number,
  colors: Colors,
): void {
  context.strokeStyle = colors.surface;
  context.lineWidth = 4;
  context.lineJoin = "round";
  context.strokeText(text, x, y);
  context.fillText(text, x, y);
}

function drawCross(
  context: CanvasRenderingContext2D,
  { x, y }: NodeShape,
  arm: number,
  colors: Colors,
): void {
  context.strokeStyle = colors["status-bad"];
  context.lineWidth = 2;
  context.beginPath();
  context.moveTo(x - arm, y - arm);
  context.lineTo(x + arm, y + arm);
  context.moveTo(x + arm, y - arm);
  context.lineTo(x - arm, y + arm);
  context.stroke();
}

/** Draws an agent. Both shape and colour show its status. */
function drawDot(context: CanvasRenderingContext2D, dot: Dot, r: number, colors: Colors): void {
  context.fillStyle = toneColor(dot.tone, colors);
  context.strokeStyle = context.fillStyle;
  const { x, y } = dot;
  context.beginPath();
  switch (dot.tone) {
    case "ok":
      context.arc(x, y, r, 0, 2 * Math.PI);
      break;
    case "bad":
      context.rect(x - r, y - r, 2 * r, 2 * r);
      break;
    case "moving":
      context.moveTo(x, y - r * 1.3);
      context.lineTo(x + r * 1.3, y);
      context.lineTo(x, y + r * 1.3);
      context.lineTo(x - r * 1.3, y);
      break;
    case "warn":
    case "active":
      context.moveTo(x, y - r * 1.2);
      context.lineTo(x + r * 1.2, y + r);
      context.lineTo(x - r * 1.2, y + r);
      break;
    case "idle":
      context.arc(x, y, r - 0.6, 0, 2 * Math.PI);
      context.lineWidth = 1.3;
      context.stroke();
      return;
  }
  context.fill();
}

function truncateToWidth(context: CanvasRenderingContext2D, text: string, width: number): string {
  if (context.measureText(text).width <= width) return text;
  let end = text.length - 1;
  while (end > 1 && context.measureText(`${text.slice(0, end)}…`).width > width) end -= 1;
  return `${text.slice(0, end)}…`;
}
