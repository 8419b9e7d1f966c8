// Routes the lines between cards through the gaps of the grid, so that no line crosses a text.

export type Box = { left: number; right: number; top: number; bottom: number };
/** End of a line: a row, and the card that contains the row. */
export type Anchor = { row: Box; card: Box };
export type Point = readonly [x: number, y: number];

/** Radius of the corners of a line, in pixels. */
const RADIUS = 6;

/** Returns the corners of the line between two rows. `gap` is the distance between two cards. */
export function route(from: Anchor, to: Anchor, gap: number): Point[] {
  const offset = to.card.left - from.card.left;
  const isSameColumn = Math.abs(offset) < gap;
  const start = exit(from, isSameColumn || offset > 0, gap);
  const end = exit(to, isSameColumn || offset < 0, gap);
  const lane = Math.max(from.card.top, to.card.top) - gap / 2;
  const sharesGap = Math.abs(start.gapX - end.gapX) < gap / 2;
  const crossing: Point[] = sharesGap
    ? []
    : [
        [start.gapX, lane],
        [end.gapX, lane],
      ];
  return [
    [start.x, start.y],
    [start.gapX, start.y],
    ...crossing,
    [end.gapX, end.y],
    [end.x, end.y],
  ];
}

function exit({ row, card }: Anchor, isRight: boolean, gap: number) {
  return {
    x: isRight ? row.right : row.left,
    y: (row.top + row.bottom) / 2,
    gapX: isRight ? card.right + gap / 2 : card.left - gap / 2,
  };
}

/** Returns the SVG path through `points`, with rounded corners. */
export function roundedPath(points: readonly Point[]): string {
  return points
    .map((point, i) => {
      const [previous, next] = [points[i - 1], points[i + 1]];
      if (previous === undefined) return `M${point.join()}`;
      if (next === undefined) return `L${point.join()}`;
      return `L${towards(point, previous).join()}Q${point.join()} ${towards(point, next).join()}`;
    })
    .join("");
}

function towards([x, y]: Point, [targetX, targetY]: Point): Point {
  const distance = Math.hypot(targetX - x, targetY - y);
  const share = distance === 0 ? 0 : Math.min(RADIUS / distance, 0.5);
  return [x + (targetX - x) * share, y + (targetY - y) * share];
}
