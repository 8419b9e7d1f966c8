// Stable layout of the map: this node in the centre, the others around it.
//
// Positions depend only on the set of nodes and the size of the map.

export type Place = { id: string; x: number; y: number };
export type Layout = {
  places: Place[];
  /** Side length of a node's square, in pixels. */
  size: number;
  /** Radius around a node's centre that its dots occupy, in pixels. */
  reach: number;
  /** True if links have room for notes. */
  roomy: boolean;
  /** Maximum width of a name. */
  label: number;
};

/** Maximum number of nodes on a ring. More nodes are laid out in rows, where names fit. */
const RING_MAX = 10;
/** Room for a name below a node. */
const LABEL_HEIGHT = 30;
/** Half the width of the note below a name. */
const NOTE_HALF_WIDTH = 29;
/** Maximum width of a name in the ring layout. */
const LABEL_WIDTH = 160;
/** Minimum width of a name that has a note below. */
const MIN_WIDTH_FOR_NOTE = 110;
const DOT_GAP = 9;

export function layout(
  ids: readonly string[],
  self: string | undefined,
  { width, height, agents }: { width: number; height: number; agents: number },
): Layout {
  const others = ids.filter((id) => id !== self).toSorted();
  const order = self === undefined ? others : [self, ...others];
  if (order.length > RING_MAX) return layoutInRows(order, { width, height, agents });
  const size = clamp(Math.min(width, height) * (order.length <= 4 ? 0.15 : 0.12), 30, 58);
  const reach = outerRadius(size, agents);
  const box = {
    x: width / 2,
    y: (height - LABEL_HEIGHT) / 2,
    rx: Math.max(0, width / 2 - reach - 34),
    ry: Math.max(0, (height - LABEL_HEIGHT) / 2 - reach - 8),
  };
  const [minRadiusX, minRadiusY] = [2 * reach + 40, 2 * reach + LABEL_HEIGHT + 4];
  if (order.length > 3 && (box.rx < minRadiusX || box.ry < minRadiusY)) {
    return layoutInRows(order, { width, height, agents });
  }
  const places = order.map((id, i) => ({ id, ...onRing(i, order.length, box) }));
  return { places, size, reach, roomy: true, label: LABEL_WIDTH };
}

type Box = { x: number; y: number; rx: number; ry: number };

function onRing(i: number, n: number, { x, y, rx, ry }: Box): { x: number; y: number } {
  if (n === 1) return { x, y };
  if (n === 2) return { x: x + (i === 0 ? -1 : 1) * Math.min(rx, 190), y };
  if (n === 3) {
    const offsetX = Math.min(rx, 220);
    if (i === 0) return { x, y: y - ry };
    return { x: x + (i === 1 ? -1 : 1) * offsetX, y: y + ry };
  }
  if (i === 0) return { x, y };
  const angle = ((i - 1) / (n - 1)) * 2 * Math.PI - Math.PI / 2 + (n % 2 === 1 ? Math.PI / 4 : 0);
  return { x: x + Math.min(rx, ry * 2.2) * Math.cos(angle), y: y + ry * Math.sin(angle) };
}

function layoutInRows(
  order: readonly string[],
  { width, height, agents }: { width: number; height: number; agents: number },
): Layout {
  const n = order.length;
  const columns = Math.max(1, Math.min(n, Math.round(Math.sqrt((n * width) / height / 0.9))));
  const lines = Math.ceil(n / columns);
  const cell = { width: width / columns, height: height / lines };
  const label = cell.width - 6;
  const labelHeight = hasRoomForNotes({ label }) ? LABEL_HEIGHT : 14;
  const size = clamp(Math.min(cell.width, cell.height) * 0.26, 12, 40);
  const maxReach = Math.min(cell.width / 2, (cell.height - labelHeight - 2) / 2) - 2;
  const reach = Math.min(outerRadius(size, agents), Math.max(size * 0.75, maxReach));
  const slots = Array.from({ length: n }, (_, slot) => {
    const line = Math.floor(slot / columns);
    const nodesInLine = line === lines - 1 ? n - line * columns : columns;
    return {
      x: width / 2 + ((slot % columns) - (nodesInLine - 1) / 2) * cell.width,
      y: line * cell.height + (cell.height - labelHeight) / 2,
    };
  });
  // This node takes the most central slot, because all drawn links start from it.
  const middle = slots.reduce(
    (best, slot, i) =>
      distance(slot, width, height) < distance(slots[best] ?? slot, width, height) ? i : best,
    0,
  );
  const [self, ...others] = order;
  const arranged = [...others.slice(0, middle), self, ...others.slice(middle)];
  const places = arranged.flatMap((id, i) => {
    const slot = slots[i];
    return id === undefined || slot === undefined ? [] : [{ id, ...slot }];
  });
  return { places, size, reach, roomy: false, label };
}

function distance(slot: { x: number; y: number }, width: number, height: number): number {
  return Math.hypot(slot.x - width / 2, slot.y - height / 2);
}

/** Returns the outer radius of the rings that hold `agents` dots. */
function outerRadius(size: number, agents: number): number {
  let capacity = 0;
  for (let ring = 0; ring < 4; ring += 1) {
    capacity += ringCapacity(size, ring);
    if (capacity >= agents) return ringRadius(size, ring) + DOT_GAP / 2;
  }
  return ringRadius(size, 3) + DOT_GAP / 2;
}

const gapOf = (size: number): number => (size < 28 ? 6.5 : DOT_GAP);
const ringRadius = (size: number, ring: number): number =>
  size * 0.72 + gapOf(size) * (0.75 + ring);
const ringCapacity = (size: number, ring: number): number =>
  Math.floor((2 * Math.PI * ringRadius(size, ring)) / gapOf(size));

/**
 * Returns the offset of a slot's dot from the centre of its node; undefined beyond the last ring.
 */
export function dotOffset(
  slot: number,
  { size, reach }: Pick<Layout, "size" | "reach">,
): { x: number; y: number } | undefined {
  let indexInRing = slot;
  for (let ring = 0; ringRadius(size, ring) <= reach; ring += 1) {
    const capacity = ringCapacity(size, ring);
    if (indexInRing < capacity) {
      // Slots alternate left and right from the top, so that a few dots stay centred.
      const step = (indexInRing % 2 === 0 ? 1 : -1) * Math.ceil(indexInRing / 2);
      const angle = (step / capacity) * 2 * Math.PI - Math.PI / 2;
      const radius = ringRadius(size, ring);
      return { x: radius * Math.cos(angle), y: radius * Math.sin(angle) };
    }
    indexInRing -= capacity;
  }
  return undefined;
}

/** Returns `true` if a note fits below each name. */
export const hasRoomForNotes = ({ label }: Pick<Layout, "label">): boolean =>
  label >= MIN_WIDTH_FOR_NOTE;

/** Returns the radius at which links end. */
export function rimOf({ size, reach, roomy }: Omit<Layout, "places">): number {
  return roomy ? size * 0.72 : reach;
}

export type TextBox = { half: number; top: number; bottom: number };

/** Returns estimated boxes of the two text lines below a node, relative to its centre. */
export function labelBoxes(name: string, { reach }: Pick<Layout, "reach">): TextBox[] {
  const middle = reach + LABEL_HEIGHT / 2 + 4;
  return [
    { half: Math.min(80, name.length * 3.8) + 5, top: reach + 2, bottom: middle },
    { half: NOTE_HALF_WIDTH + 5, top: middle, bottom: reach + LABEL_HEIGHT + 6 },
  ];
}

function clamp(value: number, min: number, max: number): number {
  return Math.max(min, Math.min(max, value));
}
