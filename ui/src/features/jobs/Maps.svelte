<!-- @component Jobs of the cluster. A map is one row with its progress. -->
<script lang="ts">
  import Bar from "$design/Bar.svelte";
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Copy from "$design/Copy.svelte";
  import Section from "$design/Section.svelte";
  import { mapMark, describeProgress, isOpenMap } from "$lib/format/map";
  import { count, pluralize } from "$lib/format/number";
  import { commandLineOf } from "$lib/format/shell";
  import { ago } from "$lib/format/time";
  import type { MapView } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { maps } from "$lib/state/maps.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { privateSentence } from "$lib/state/privacy";

  import MapItems from "./MapItems.svelte";
  import { fromTemplate } from "./placeholders";
  import WorkRow from "./WorkRow.svelte";

  /** Number of rows that about fill a screen. */
  const FIRST_ROWS = 8;

  type Props = { onrun: () => void; onmap: () => void };
  const { onrun, onmap }: Props = $props();

  let showsAll = $state(false);
  const rows = $derived(maps.rows.filter(({ kind }) => kind === "job" || kind === "map"));
  const shown = $derived(showsAll ? rows : rows.slice(0, FIRST_ROWS));

  const computersOf = ({ running, kind }: MapView) =>
    Object.entries(running)
      .map(
        ([node, jobs]) => `${kind === "map" ? count(jobs) : "Runs"} on ${cluster.nodeName(node)}`,
      )
      .join(", ");

  const summaryOf = (map: MapView) =>
    [
      map.kind === "map" ? describeProgress(map) : "",
      computersOf(map),
      `started ${ago(map.at, now())}`,
    ]
      .filter((part) => part !== "")
      .join(" · ");

  $effect(() => maps.start());
</script>

<Section title="Recent jobs" card>
  {#snippet tools()}
    <Button small reason={adminReason()} onclick={onmap}>Job for many files</Button>
    <Button small look="primary" reason={adminReason()} onclick={onrun}>Run a job</Button>
  {/snippet}
  {#if !maps.loaded}
    <p class="quiet" role="status">{maps.fault ?? "Loading…"}</p>
  {:else if rows.length === 0}
    <p class="quiet">
      No jobs yet. A job runs a command once, on the least busy computer. A job for many files
      spreads a folder over all computers, and brings the results back. Schedules and workflows list
      their own runs.
    </p>
  {/if}
  <ul>
    {#each shown as map (map.id)}
      {const isOpen = $derived(map.id === maps.selected)}
      {const isForeignMap = $derived(map.kind === "map" && map.results === undefined)}
      {const isPrivate = $derived(map.command === "")}
      <WorkRow
        name={map.name}
        mark={mapMark(map)}
        {isOpen}
        ontoggle={() => (maps.selected = isOpen ? null : map.id)}
      >
        {#snippet actions()}
          {#if isOpenMap(map)}
            <Confirm
              action="Cancel {map.name}"
              sentence={map.kind === "map"
                ? "Running jobs stop, and no new ones start. You keep the results so far, and can resume from the window where you started the job."
                : "Covey stops the command."}
              keep="Keep job"
              reason={adminReason()}
              line={commandLineOf("map.cancel", map.name)}
              onconfirm={() => maps.cancel(map)}
            >
              Cancel…
            </Confirm>
          {:else if map.can_resume && !isPrivate}
            <Button small reason={adminReason()} onclick={() => maps.resume(map)}>
              {map.kind === "map" ? "Resume" : "Run again"}
            </Button>
          {:else if map.can_repeat && !isPrivate}
            <Button small reason={adminReason()} onclick={() => maps.runAgain(map)}>
              Run again
            </Button>
          {/if}
        {/snippet}
        {#if isPrivate}
          <p class="quiet">{privateSentence("its command")}</p>
        {:else}
          <code class={{ clip: !isOpen }}>
            {isForeignMap ? "For example: " : ""}{fromTemplate(map.command)}
          </code>
        {/if}
        {#if map.kind === "map" && map.succeeded < map.total}
          <Bar
            share={(100 * map.succeeded) / map.total}
            tone={isOpenMap(map) ? "active" : "quiet"}
          />
        {/if}
        <p class="quiet">{summaryOf(map)}</p>
        {#if map.results !== undefined}
          <p>
            Results, on this computer: {map.results}
            <Copy text={map.results} what="the path of the results" />
          </p>
        {:else if isForeignMap && !map.can_resume && !isOpenMap(map) && map.succeeded < map.total}
          <p>To run the rest, go to the window or terminal that started it.</p>
        {/if}
        {#if map.renamed > 0}
          <p>
            The results of {pluralize(map.renamed, "job")} were renamed, so that no file was replaced.
          </p>
        {/if}
        {#if isOpen}<MapItems {map} />{/if}
      </WorkRow>
    {/each}
  </ul>
  {#if shown.length < rows.length}
    <div>
      <Button small look="ghost" onclick={() => (showsAll = true)}>
        Show {count(rows.length - shown.length)} more
      </Button>
    </div>
  {/if}
</Section>

<style>
  div {
    margin-top: var(--space-3);
  }
</style>
