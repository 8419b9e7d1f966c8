<!-- @component The stream of events as rows, newest first. -->
<script lang="ts">
  import DataGrid from "$design/DataGrid.svelte";
  import type { Column } from "$design/grid";
  import StatusMark from "$design/StatusMark.svelte";
  import { eventSource } from "$lib/format/event";
  import { type Fold, foldOf, lineOf } from "$lib/format/fold";
  import { count } from "$lib/format/number";
  import { formatDateTime, formatTime } from "$lib/format/time";

  import Sentence from "./Sentence.svelte";

  type Props = {
    folds: readonly Fold[];
    selected: string | null;
    now: number;
    nodeName: (id: string) => string;
    onselect: (id: string, follow: boolean) => void;
  };
  const { folds, selected, now, nodeName, onselect }: Props = $props();

  const source = ({ events }: Fold) => (events.length > 1 ? "" : eventSource(events[0], nodeName));

  const columns: Column<Fold>[] = [
    { key: "tone", title: "Severity", hidesTitle: true, width: "12px" },
    { key: "time", title: "Time", width: "92px", align: "end" },
    { key: "text", title: "Event", width: "minmax(0, 1fr)" },
    { key: "origin", title: "Computer", width: "120px", from: 760 },
  ];

  /** Keys of the expanded groups. */
  let expandedKeys = $state.raw<ReadonlySet<string>>(new Set());
  const rows = $derived(
    folds.flatMap((fold) =>
      expandedKeys.has(fold.key) ? [fold, ...fold.events.map(foldOf)] : [fold],
    ),
  );

  /**
   * Selects an event. A group row is expanded or collapsed instead, unless only the focus moved.
   */
  function choose(id: string, follow: boolean) {
    if (!id.startsWith("fold-")) onselect(id, follow);
    else if (!follow)
      expandedKeys = new Set(
        expandedKeys.has(id)
          ? [...expandedKeys].filter((key) => key !== id)
          : [...expandedKeys, id],
      );
  }
</script>

<div class="events">
  <DataGrid card label="Events" {rows} {columns} id={({ key }) => key} {selected} onselect={choose}>
    {#snippet cell(fold, key)}
      {const [event] = $derived(fold.events)}
      {#if key === "tone"}
        {const { tone, label } = $derived(lineOf(fold))}
        <StatusMark {tone} {label} bare />
      {:else if key === "time"}
        <time class="quiet" title={formatDateTime(event.stamp.wall)}>
          {formatTime(event.stamp.wall, now)}
        </time>
      {:else if key === "text"}
        <span class="clip sentence"><Sentence parts={lineOf(fold).parts} {nodeName} plain /></span>
        {#if fold.events.length > 1}
          <span class="more">
            {expandedKeys.has(fold.key) ? "Hide" : "Show"}
            {count(fold.events.length)} events
          </span>
        {/if}
      {:else}
        <span class="clip quiet">{source(fold)}</span>
      {/if}
    {/snippet}
  </DataGrid>
</div>

<style>
  .events {
    display: contents;
  }

  .more {
    flex: none;
    margin-left: var(--space-3);
    color: var(--color-link);
  }

  /* A phone gives each sentence three lines. */
  @media (width < 640px) {
    .events {
      --size-row: calc(3 * var(--line-tight) + var(--space-2));
    }

    .sentence {
      display: -webkit-box;
      -webkit-box-orient: vertical;
      -webkit-line-clamp: 3;
      line-clamp: 3;
      line-height: var(--line-tight);
      white-space: normal;
    }

    .more {
      flex-basis: min-content;
      line-height: var(--line-tight);
      white-space: normal;
    }
  }
</style>
