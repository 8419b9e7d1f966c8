<!-- @component Lines over the cards: moves, takeovers and broken links. The cards state the same in words. -->
<script lang="ts">
  import { type Connection, findRow, type RowRef } from "./elements";
  import { type Anchor, type Point, roundedPath, route } from "./routing";

  type Props = {
    /** Grid of the cards. */
    grid: HTMLElement;
    /** Replaced whenever the cards may have changed their layout. */
    connections: readonly Connection[];
  };
  const { grid, connections }: Props = $props();

  /** Length of the head of an arrow, in pixels. */
  const HEAD = 5;

  let lines = $state.raw<{ kind: Connection["kind"]; path: string; tip: string }[]>([]);

  $effect(() => {
    const current = connections;
    // The observer also reports once at the start, after the layout and before the paint.
    const observer = new ResizeObserver(() => (lines = measure(current)));
    observer.observe(grid);
    return () => observer.disconnect();
  });

  function measure(current: readonly Connection[]) {
    const gap = parseFloat(getComputedStyle(grid).columnGap);
    return current.flatMap(({ kind, from, to }) => {
      const [start, end] = [anchorOf(from, kind), anchorOf(to, kind)];
      if (start === undefined || end === undefined) return [];
      const points = route(start, end, gap);
      return [{ kind, path: roundedPath(points), tip: (kind === "broken" ? cross : head)(points) }];
    });
  }

  /** Uses offsets, which ignore the travel of a chip. */
  function anchorOf(ref: RowRef, kind: Connection["kind"]): Anchor | undefined {
    const found = findRow(grid, ref);
    if (found === undefined) return undefined;
    const [row, card] = [boxOf(found.row), boxOf(found.card)];
    // A line to a row that has neighbours would cross them.
    const hasNeighbours = row.right - row.left < (card.right - card.left) / 2;
    const endsAtCard = kind === "broken" || !found.isShown || hasNeighbours;
    return { card, row: endsAtCard ? { ...row, left: card.left, right: card.right } : row };
  }

  function boxOf(element: HTMLElement) {
    const { offsetLeft: left, offsetTop: top, offsetWidth, offsetHeight } = element;
    return { left, top, right: left + offsetWidth, bottom: top + offsetHeight };
  }

  function head(points: readonly Point[]): string {
    const [[previousX] = [0], [x, y] = [0, 0]] = points.slice(-2);
    const back = x + Math.sign(previousX - x) * HEAD;
    return `M${back},${y - HEAD}L${x},${y}L${back},${y + HEAD}`;
  }

  /** Returns a cross in the middle of the line. */
  function cross(points: readonly Point[]): string {
    const [[x1, y1] = [0, 0], [x2, y2] = [0, 0]] = points.slice(points.length / 2 - 1);
    const [x, y, size] = [(x1 + x2) / 2 - HEAD, (y1 + y2) / 2 - HEAD, 2 * HEAD];
    return `M${x},${y}l${size},${size}m0,${-size}l${-size},${size}`;
  }
</script>

<svg aria-hidden="true">
  {#each lines as { kind, path, tip }, i (i)}
    <g class={kind}>
      <path class="line" d={path} />
      <path d={tip} />
    </g>
  {/each}
</svg>

<style>
  svg {
    position: absolute;
    inset: 0;
    width: 100%;
    height: 100%;
    overflow: visible;
    fill: none;
    stroke: var(--color-accent);
    stroke-width: 1.75;
    stroke-linecap: round;
    stroke-linejoin: round;
    pointer-events: none;
  }

  .line {
    stroke-dasharray: 3 4;
  }

  .takeover {
    stroke-width: 1.25;
  }

  .takeover .line {
    stroke-dasharray: none;
  }

  .broken {
    stroke: var(--color-status-bad);
  }
</style>
