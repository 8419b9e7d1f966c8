<!--
  @component
  Virtualized table. One row has the focus, and the order is frozen while the user is in the table.
-->
<script lang="ts" generics="Row">
  import type { Snippet } from "svelte";
  import { onDestroy, tick } from "svelte";

  import Button from "./Button.svelte";
  import { type Column, inFrozenOrder, rowOfKey, type Sort, sorted, windowOf } from "./grid";
  import GridHead from "./GridHead.svelte";
  import GridRow from "./GridRow.svelte";

  type Props = {
    label: string;
    rows: readonly Row[];
    columns: readonly Column<Row>[];
    id: (row: Row) => string;
    selected?: string | null;
    /** Opens a row. `follow` is true if the selection only follows the keyboard focus. */
    onselect: (id: string, follow: boolean) => void;
    /** Draws the cells of columns without a text. */
    cell?: Snippet<[Row, string]>;
    sort?: Sort;
    /** Draws the table as a card that ends with its last row. */
    card?: boolean;
    /** Receives the ids of the visible rows after each change; null once the table is gone. */
    onvisible?: ((rows: readonly string[] | null) => void) | undefined;
    /** Toggles the mark of the focused row when the user presses M. */
    onmark?: ((id: string) => void) | undefined;
  };
  const {
    label,
    rows,
    columns,
    id,
    selected = null,
    onselect,
    cell,
    sort: initialSort,
    card = false,
    onvisible,
    onmark,
  }: Props = $props();

  /** Delay after the last scroll event before the visible rows are reported. */
  const SCROLL_DEBOUNCE_MS = 100;

  let width = $state(0);
  let height = $state(0);
  let rowHeight = $state(32);
  let top = $state(0);
  let chosenSort = $state.raw<Sort>();
  /** Row ids in the frozen order; undefined while the order is not frozen. */
  let frozenIds = $state.raw<readonly string[]>();
  let active = $state<string>();
  let scroller: HTMLElement;

  const sort = $derived(chosenSort ?? initialSort);
  const shownColumns = $derived(
    columns.filter((column) => width === 0 || (column.from ?? 0) <= width),
  );
  const tracks = $derived(shownColumns.map((column) => column.width).join(" "));
  const sortedRows = $derived(sorted(rows, columns, sort));
  const list = $derived(
    frozenIds === undefined ? sortedRows : inFrozenOrder(sortedRows, frozenIds, id),
  );
  /** True if the frozen order differs from the sorted order. */
  const stale = $derived(
    frozenIds !== undefined && list.some((row, i) => id(row) !== id(sortedRows[i] ?? row)),
  );
  const [first, end] = $derived(windowOf(list.length, { top, height, row: rowHeight }));
  const activeIndex = $derived.by(() => {
    const index = list.findIndex((row) => id(row) === (active ?? selected));
    return index < 0 && list.length > 0 ? 0 : index;
  });
  const selectedIndex = $derived(
    selected === null ? -1 : list.findIndex((row) => id(row) === selected),
  );
  /** Rows on screen and the row with the focus, which must stay in the document. */
  const visible = $derived.by(() => {
    const part = list.slice(first, end);
    const row = list[activeIndex];
    if (row !== undefined && (activeIndex < first || activeIndex >= end)) part.push(row);
    // Rows change in place, and Svelte redraws only new objects.
    return part.map((row) => ({ ...row }));
  });

  /**
   * Ids of the visible rows and the selected row, as one string. Strings compare by value, so
   * dependent effects rerun only if these rows change.
   */
  const visibleIds = $derived(
    [...visible.map(id), ...(selected === null ? [] : [selected])].join("\n"),
  );

  $effect(() => {
    if (!onvisible) return;
    const rows = visibleIds.split("\n");
    const timer = setTimeout(() => onvisible(rows), SCROLL_DEBOUNCE_MS);
    return () => clearTimeout(timer);
  });
  onDestroy(() => onvisible?.(null));

  function onpointerover({ target }: PointerEvent) {
    const cell =
      target instanceof Element ? target.closest<HTMLElement>('[role="gridcell"]') : null;
    const column = shownColumns[Number(cell?.ariaColIndex) - 1];
    // ARIA indices start at 1, and the header is row 1.
    const row = list[Number(cell?.parentElement?.ariaRowIndex) - 2];
    if (!cell || !column?.text || !row) return;
    cell.title = (column.hint ?? column.text)(row);
  }

  const freezeOrder = () => (frozenIds ??= sortedRows.map(id));
  const releaseOrder = () => (frozenIds = undefined);

  function sortBy(column: Column<Row>) {
    if (column.order === undefined) return;
    const isSameColumn = sort?.key === column.key;
    chosenSort = {
      key: column.key,
      descending: isSameColumn ? !sort.descending : column.align === "end",
    };
    releaseOrder();
  }

  async function moveTo(index: number) {
    const row = list[Math.max(0, Math.min(list.length - 1, index))];
    if (row === undefined) return;
    active = id(row);
    if (selected !== null) onselect(active, true);
    await tick();
    const rowTop = list.indexOf(row) * rowHeight;
    if (rowTop < scroller.scrollTop) scroller.scrollTop = rowTop;
    else if (rowTop + 2 * rowHeight > scroller.scrollTop + height) {
      scroller.scrollTop = rowTop + 2 * rowHeight - height;
    }
    scroller.querySelector<HTMLElement>('[data-active="true"]')?.focus({ preventScroll: true });
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const page = Math.max(1, Math.floor(height / rowHeight) - 2);
    const target = rowOfKey(event.key, activeIndex, { page, last: list.length - 1 });
    const row = list[activeIndex];
    // Space on a checkbox toggles the checkbox.
    const opens = [" ", "Enter"].includes(event.key) && !(event.target instanceof HTMLInputElement);
    if (target !== undefined) void moveTo(target);
    else if (opens && row !== undefined) onselect(id(row), false);
    else if (event.key === "m" && onmark && row !== undefined) onmark(id(row));
    else return;
    event.preventDefault();
    event.stopPropagation();
  }

  function onfocusout(event: FocusEvent) {
    if (!scroller.contains(event.relatedTarget as Node | null)) releaseOrder();
  }
</script>

<div class="frame">
  <div
    bind:this={scroller}
    bind:clientWidth={width}
    bind:clientHeight={height}
    class={["scroller", { "list-card": card }]}
    role="grid"
    tabindex="-1"
    aria-label={label}
    aria-rowcount={list.length + 1}
    aria-colcount={shownColumns.length}
    style:--local-tracks={tracks}
    style:--local-height="{list.length * rowHeight}px"
    onscroll={() => (top = scroller.scrollTop)}
    onpointerenter={freezeOrder}
    onpointerleave={releaseOrder}
    {onpointerover}
    {onkeydown}
    onfocusin={freezeOrder}
    {onfocusout}
  >
    <GridHead columns={shownColumns} {sort} bind:height={rowHeight} onsort={sortBy} />
    <div class="space" role="rowgroup">
      {#each visible as row, position (id(row))}
        {const index = $derived(position < end - first ? first + position : activeIndex)}
        <GridRow
          {row}
          columns={shownColumns}
          {index}
          top={index * rowHeight}
          active={index === activeIndex}
          selected={index === selectedIndex}
          {cell}
          onchoose={() => {
            active = id(row);
            onselect(active, false);
          }}
        />
      {/each}
    </div>
  </div>
  {#if stale}
    <div class="pill"><Button small onclick={releaseOrder}>Sorting paused · sort now</Button></div>
  {/if}
</div>

<style>
  .frame {
    position: relative;
    flex: 1;
    min-width: 0;
    min-height: 0;
    contain: strict;
  }

  .scroller {
    height: 100%;
    overflow: auto;
    overscroll-behavior: contain;
    outline: none;
  }

  .list-card {
    height: calc(var(--local-height) + var(--size-row) + 2 * var(--border-thin));
    max-height: calc(100% - var(--space-3));
  }

  .space {
    position: relative;
    height: var(--local-height);
  }

  /* The head and every row. */
  .scroller :global([role="row"]) {
    display: grid;
    grid-template-columns: var(--local-tracks);
    align-items: center;
    gap: var(--space-3);
    height: var(--size-row);
    padding: 0 var(--space-4);
    font-size: var(--text-small);
  }

  .scroller :global(:is([role="gridcell"], [role="columnheader"])) {
    display: flex;
    align-items: center;
    min-width: 0;
    overflow: hidden;
    white-space: nowrap;
  }

  .scroller :global(.end) {
    justify-content: flex-end;
    text-align: right;
    font-variant-numeric: tabular-nums;
  }

  /* Separates a right-aligned column from a left-aligned one after it. */
  @media (width >= 480px) {
    .scroller :global(.end + :not(.end)) {
      padding-left: var(--space-3);
    }
  }

  .pill {
    position: absolute;
    bottom: var(--space-3);
    left: 50%;
    transform: translateX(-50%);
  }
</style>
