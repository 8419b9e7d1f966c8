// Layered layout of a directed graph: callers on the left, callees on the right.
//
// The result depends only on the ids, the links and the width, so changing counts move nothing.
// Layers share a column if the width demands it. A phone gets one column with arcs beside it.

import { groupBy } from "$lib/format/text";

export type Link = { from: string; to: string };
type Point = { x: number; y: number };
export type Box = Point & { width: number; height: number };
/** Cubic Bézier curve. */
type Curve = [Point, Point, Point, Point];

/** SVG paths of a link, and the place of its label if there is room. */
export type Arrow = { line: string; head: string; label: Box | undefined };

export type Layout = {
  height: number;
  /** Boxes by id, in reading order. */
  cards: Map<string, Box>;
  /** Arrows by `linkId`. */
  arrows: Map<string, Arrow>;
};

/** Place in a column: a card, or a gap through which links pass. */
type Slot = Box & { column: number; isCard: boolean; neighbours: Slot[] };

const CARD = { minWidth: 156, maxWidth: 200, height: 70 };
const COLUMN_GAP = { min: 72, max: 190 };
const LABEL = { width: 54, height: 18 };
const HEAD = { length: 8, halfWidth: 4.5 };
const ROW_GAP = 20;
const MIN_HEIGHT = 300;
/** Least room for the arcs beside the last column. */
const ARC_ROOM = 44;
/** Passes that reduce crossings. More passes rarely change the order. */
const SWEEPS = 4;
/** Positions along a curve at which a label may sit, the best first. */
const LABEL_POSITIONS = [0.5, 0.42, 0.58, 0.34, 0.66, 0.26, 0.74];

export const linkId = ({ from, to }: Link): string => `${from}>${to}`;
export const byName = new Intl.Collator("en", { numeric: true }).compare;

export function overlaps(a: Box, b: Box): boolean {
  return a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
}

/** Returns the length of the longest path to each vertex, without the links that close cycles. */
export function layersOf(links: readonly Link[]): Map<string, number> {
  const sorted = sortLinks(links);
  const outgoing = groupBy(sorted, ({ from }) => from);
  const called = new Set(sorted.filter(({ from, to }) => from !== to).map(({ to }) => to));

  // A search that starts at the entry points cuts each cycle at the link that leads back.
  const order: string[] = [];
  const visited = new Set<string>();
  const visit = (id: string) => {
    if (visited.has(id)) return;
    visited.add(id);
    for (const { to } of outgoing.get(id) ?? []) visit(to);
    order.push(id);
  };
  const callers = [...outgoing.keys()];
  [...callers.filter((id) => !called.has(id)), ...callers].forEach(visit);

  const incoming = groupBy(sorted, ({ to }) => to);
  const layers = new Map<string, number>();
  for (const id of order.toReversed()) {
    const before = (incoming.get(id) ?? []).map(({ from }) => layers.get(from) ?? -1);
    layers.set(id, Math.max(-1, ...before) + 1);
  }
  return layers;
}

export function layOut(links: readonly Link[], width: number): Layout {
  const cards = assignColumns(links, width);
  const routes = routeLinks(sortLinks(links), cards);
  const slots = [...new Set([...cards.values(), ...[...routes.values()].flat()])];
  const columns = [...groupBy(slots, ({ column }) => column).values()];

  const hasLastArcs = [...routes.values()].some((route) =>
    route.every(({ column }) => column === columns.length - 1),
  );
  const gap = placeColumns(columns, width, hasLastArcs ? ARC_ROOM : 0);
  const height = placeRows(columns);

  const taken: Box[] = [...cards.values()];
  const arrows = new Map<string, Arrow>();
  for (const [id, route] of routes) {
    const curves = steps(route).map(([from, to]) => curveBetween(from, to, gap, width));
    // A label would cover the small loop of a call to itself.
    const label = route[0] === route[1] ? undefined : findLabelPlace(curves, taken, width);
    if (label) taken.push(label);
    arrows.set(id, { ...pathsOf(curves), label });
  }

  const boxes = [...cards]
    .toSorted(([, a], [, b]) => a.x - b.x || a.y - b.y)
    .map(([id, { x, y, width, height }]): [string, Box] => [id, { x, y, width, height }]);
  return { height, cards: new Map(boxes), arrows };
}

const sortLinks = (links: readonly Link[]): Link[] =>
  links.toSorted((a, b) => byName(a.from, b.from) || byName(a.to, b.to));

const clamp = (value: number, min: number, max: number) => Math.max(min, Math.min(max, value));
const middleOf = ({ y, height }: Box) => y + height / 2;

/** Returns each pair of consecutive items. */
const steps = <T>(items: readonly T[]): [T, T][] =>
  items.slice(1).map((item, index) => [items[index] as T, item]);

function newSlot(column: number, isCard: boolean): Slot {
  const height = isCard ? CARD.height : 0;
  return { x: 0, y: 0, width: 0, height, column, isCard, neighbours: [] };
}

/** Returns a slot for each vertex, in the order of the layers. */
function assignColumns(links: readonly Link[], width: number): Map<string, Slot> {
  const layers = layersOf(links);
  // An entry point stands right before its first callee, which saves a long arrow.
  for (const [id, outgoing] of groupBy(links, ({ from }) => from)) {
    if (links.some(({ to }) => to === id)) continue;
    layers.set(id, Math.min(...outgoing.map(({ to }) => layers.get(to) ?? 1)) - 1);
  }

  const layerCount = Math.max(...layers.values()) + 1;
  const fitting = (width - ARC_ROOM + COLUMN_GAP.min) / (CARD.minWidth + COLUMN_GAP.min);
  const columnCount = clamp(Math.floor(fitting), 1, layerCount);

  return new Map(
    [...layers]
      .toSorted(([a, layerA], [b, layerB]) => layerA - layerB || byName(a, b))
      .map(([id, layer]) => [id, newSlot(Math.floor((layer * columnCount) / layerCount), true)]),
  );
}

/** Returns the slots that each link visits. Links to the same card share their gaps. */
function routeLinks(links: readonly Link[], cards: Map<string, Slot>): Map<string, Slot[]> {
  const gaps = new Map<string, Slot>();
  const routes = new Map<string, Slot[]>();

  for (const link of links) {
    const [from, to] = [cards.get(link.from), cards.get(link.to)];
    if (!from || !to) continue;

    const route = [from];
    const direction = Math.sign(to.column - from.column);
    for (let column = from.column + direction; column !== to.column; column += direction) {
      const key = `${column} ${link.to}`;
      const gap = gaps.get(key) ?? newSlot(column, false);
      gaps.set(key, gap);
      route.push(gap);
    }
    route.push(to);
    routes.set(linkId(link), route);

    for (const [a, b] of direction === 0 ? [] : steps(route)) {
      a.neighbours.push(b);
      b.neighbours.push(a);
    }
  }
  return routes;
}

/** Spreads the columns over the width, and returns the gap between two of them. */
function placeColumns(columns: readonly Slot[][], width: number, arcRoom: number): number {
  const gapCount = columns.length - 1;
  const room = width - arcRoom;
  // Cards grow only once the arrows have some room beyond their labels.
  const spare = room - gapCount * 2 * LABEL.width;
  const cardWidth = Math.floor(clamp(spare / columns.length, CARD.minWidth, CARD.maxWidth));
  const free = room - columns.length * cardWidth;
  const share = gapCount === 0 ? COLUMN_GAP.max : free / gapCount;
  const gap = Math.floor(Math.min(COLUMN_GAP.max, share));
  const left = gapCount === 0 ? 0 : Math.floor((free - gapCount * gap) / 2);

  for (const slot of columns.flat()) {
    slot.x = left + slot.column * (cardWidth + gap);
    slot.width = cardWidth;
  }
  return gap;
}

/** Orders each column by the barycentres of its neighbours, and returns the total height. */
function placeRows(columns: readonly Slot[][]): number {
  const filled = (column: Slot[]) => column.reduce((sum, slot) => sum + slot.height, 0);
  const height = Math.max(
    MIN_HEIGHT,
    ...columns.map((column) => filled(column) + column.length * ROW_GAP),
  );

  const stack = (column: Slot[]) => {
    const gap = Math.min(CARD.height, (height - filled(column)) / column.length);
    let y = (height - filled(column) - gap * (column.length - 1)) / 2;
    for (const slot of column) {
      slot.y = Math.round(y);
      y += slot.height + gap;
    }
  };
  const reorder = (column: Slot[], side: number) => {
    const centre = (slot: Slot) => {
      const others = slot.neighbours.filter((other) => other.column === slot.column + side);
      const total = others.reduce((sum, other) => sum + middleOf(other), 0);
      return others.length === 0 ? middleOf(slot) : total / others.length;
    };
    stack(column.sort((a, b) => centre(a) - centre(b)));
  };

  columns.forEach(stack);
  for (let sweep = 0; sweep < SWEEPS; sweep += 1) {
    for (const column of columns.toReversed()) reorder(column, 1);
    for (const column of columns) reorder(column, -1);
  }
  return height;
}

/** Returns the curve between two slots. It ends at the base of the arrowhead if `to` is a card. */
function curveBetween(from: Slot, to: Slot, gap: number, width: number): Curve {
  const headLength = to.isCard ? HEAD.length : 0;

  if (from.column === to.column) {
    const right = from.x + from.width;
    // A call to itself loops above the other arrows of the card.
    const [startShare, endShare] = from === to ? [0.36, 0.1] : [0.7, 0.3];
    const start = { x: right, y: from.y + startShare * CARD.height };
    const end = { x: right + headLength, y: to.y + endShare * CARD.height };

    // Longer arcs bulge further, so that they nest. A curve gets 3/4 as far as its control points.
    const distance = Math.abs(from.y - to.y);
    const room = (Math.min(gap, width - right) * 4) / 3 - ARC_ROOM;
    const x = right + ARC_ROOM + (room * distance) / (distance + 3 * CARD.height);
    return [start, { x, y: start.y }, { x, y: end.y }, end];
  }

  // A link that leads back runs lower, apart from the link in the other direction.
  const isBack = to.column < from.column;
  const yOf = (slot: Slot) => middleOf(slot) + (isBack ? slot.height / 3 : 0);
  const start = { x: isBack ? from.x : from.x + from.width, y: yOf(from) };
  const end = { x: isBack ? to.x + to.width + headLength : to.x - headLength, y: yOf(to) };
  const x = (start.x + end.x) / 2;
  return [start, { x, y: start.y }, { x, y: end.y }, end];
}

function pathsOf(curves: readonly Curve[]): { line: string; head: string } {
  const format = ({ x, y }: Point) => `${x.toFixed(1)},${y.toFixed(1)}`;
  const parts = curves.map(([start, ...rest]) => `${format(start)}C${rest.map(format).join(" ")}`);

  const [, , control, end] = curves.at(-1) as Curve;
  const corners = [
    { x: end.x, y: end.y - HEAD.halfWidth },
    { x: end.x + Math.sign(end.x - control.x) * HEAD.length, y: end.y },
    { x: end.x, y: end.y + HEAD.halfWidth },
  ];
  return { line: `M${parts.join("L")}`, head: `M${corners.map(format).join("L")}Z` };
}

/** Returns a free place on the first curve, which no other link shares. */
function findLabelPlace(curves: readonly Curve[], taken: readonly Box[], width: number) {
  const [a, b, c, d] = curves[0] as Curve;
  const boxAt = (t: number): Box => {
    const s = 1 - t;
    const along = (axis: keyof Point) =>
      s ** 3 * a[axis] + 3 * s * t * (s * b[axis] + t * c[axis]) + t ** 3 * d[axis];
    const x = Math.round(along("x") - LABEL.width / 2);
    return { x, y: Math.round(along("y") - LABEL.height / 2), ...LABEL };
  };

  return LABEL_POSITIONS.map(boxAt).find(
    (box) => box.x + box.width <= width && !taken.some((other) => overlaps(box, other)),
  );
}
