<!-- @component Activity: placement of agents over time above, and all events below, newest first. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Empty from "$design/Empty.svelte";
  import FilterBar from "$design/FilterBar.svelte";
  import Split from "$design/Split.svelte";
  import Causes from "$features/events/Causes.svelte";
  import EventFilters from "$features/events/EventFilters.svelte";
  import EventHistogram from "$features/events/EventHistogram.svelte";
  import EventInspector from "$features/events/EventInspector.svelte";
  import EventsTable from "$features/events/EventsTable.svelte";
  import { toCsv, toNdjson } from "$lib/format/export";
  import { eventKey } from "$lib/format/event";
  import { severityOf } from "$lib/format/facets";
  import { foldEvents, foldOf, lineOf } from "$lib/format/fold";
  import { count } from "$lib/format/number";
  import { resultOf } from "$lib/format/result";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { EventHistory, fits } from "$lib/state/history.svelte";
  import { follow, inspect, route, setQuery } from "$lib/state/route.svelte";
  import { saveFile } from "$lib/state/save";

  import Placements from "./Placements.svelte";

  const nodeName = (id: string) => cluster.nodeName(id);
  const history = new EventHistory();
  let absolute = $state(false);

  const id = $derived(route().id);
  const correlation = $derived(route().query["correlation"] ?? "");
  const filter = $derived({
    text: (route().query["q"] ?? "").toLowerCase(),
    kind: route().query["kind"] ?? "",
    node: route().query["node"] ?? "",
    correlation,
    by: route().query["by"] ?? "",
  });
  const severity = $derived(route().query["severity"] ?? "");
  const filtered = $derived(Object.values(filter).some((value) => value !== ""));
  const narrowed = $derived(filtered || severity !== "");
  const known = $derived(history.withTraced(history.with(cluster.events)));
  const fitting = $derived(
    (filtered ? known.filter((event) => fits(event, filter, nodeName)) : known).toReversed(),
  );
  /** A filtered list is not folded, so that every match is visible. */
  const lines = $derived(filtered ? fitting.map(foldOf) : foldEvents(fitting));
  const folds = $derived(
    severity === "" ? lines : lines.filter((fold) => severityOf(lineOf(fold).tone) === severity),
  );
  const shown = $derived(severity === "" ? fitting : folds.flatMap(({ events }) => events));
  const event = $derived(id === null ? undefined : known.find((one) => eventKey(one) === id));
  const result = $derived(event && resultOf(event, known));
  const related = $derived(event === undefined ? [] : history.related(event, known));

  const clear = () =>
    setQuery({ q: null, kind: null, node: null, correlation: null, severity: null, by: null });
  const ENDS = ["csv", "ndjson"] as const;
  const save = (end: (typeof ENDS)[number]) => {
    const events = shown.toReversed();
    if (end === "csv") saveFile("events.csv", toCsv(events), "text/csv");
    else saveFile("events.ndjson", toNdjson(events), "application/x-ndjson");
  };

  $effect(() => {
    void history.trace(correlation);
  });
  $effect(() => {
    if (cluster.eventsLoaded) void history.fill(known);
  });
</script>

<Split inspecting={id !== null && cluster.eventsLoaded}>
  {#snippet main()}
    <FilterBar
      title="Activity"
      note={narrowed ? `${count(shown.length)} of ${count(known.length)}` : count(known.length)}
      text={route().query["q"] ?? ""}
      placeholder="Search events"
      ontext={(q) => setQuery({ q })}
      onclear={narrowed ? clear : undefined}
    >
      <EventFilters events={known} nodes={cluster.nodes} {filter} {severity} />
      {#if filter.correlation !== ""}
        <Button small onclick={() => setQuery({ correlation: null })}>
          Correlation {filter.correlation} ×
        </Button>
      {/if}
      {#snippet tools()}
        <Button aria-pressed={absolute} onclick={() => (absolute = !absolute)}>
          {absolute ? "Show age" : "Show time"}
        </Button>
        {#each ENDS as end (end)}
          <Button
            reason={shown.length === 0 ? "No events to export." : null}
            onclick={() => save(end)}>Export {end.toUpperCase()}</Button
          >
        {/each}
        <Button
          aria-pressed={history.paused}
          onclick={() => (history.paused ? history.resume() : history.pause(cluster.events))}
        >
          {history.paused ? `Resume · +${count(history.missed(cluster.events))}` : "Pause"}
        </Button>
      {/snippet}
    </FilterBar>
    {#if cluster.eventsLoaded && known.length === 0}
      <Empty
        title="No events yet"
        text="Starts, stops, moves, crashes, joins and losses of the whole cluster appear here."
      />
    {:else}
      <div class="parts">
        <div class="placements"><Placements text={filter.text} node={filter.node} /></div>
        <div class="events">
          {#if cluster.eventsLoaded && shown.length === 0}
            <Empty
              title="No matching events"
              text="None of the {count(known.length)} loaded events match. {history.fault ?? ''}"
            >
              <Button onclick={clear}>Clear filters</Button>
              {#if history.more}
                <Button
                  reason={history.reading ? "In progress." : null}
                  onclick={() => history.loadOlder(known)}
                  >{history.reading ? "Loading…" : "Load older"}</Button
                >
              {/if}
            </Empty>
          {:else}
            {#if filter.correlation === ""}
              <EventHistogram events={shown} />
            {:else}
              <Causes events={shown.toReversed()} {nodeName} />
            {/if}
            <EventsTable
              {folds}
              selected={id}
              now={now()}
              {absolute}
              {nodeName}
              onselect={(id, moved) => (moved ? follow(id) : inspect(id))}
            />
          {/if}
        </div>
      </div>
      {#if cluster.eventsLoaded && shown.length > 0}
        <footer>
          {#if history.fault}
            <span class="quiet">{history.fault}</span>
          {/if}
          {#if history.more}
            <Button
              small
              look="ghost"
              reason={history.reading ? "In progress." : null}
              onclick={() => history.loadOlder(known)}
              >{history.reading ? "Loading…" : "Load older"}</Button
            >
          {:else}
            <span class="quiet">No older events. {history.kept}</span>
          {/if}
        </footer>
      {/if}
    {/if}
  {/snippet}
  {#snippet inspector()}
    {#if event}
      <EventInspector
        {event}
        {related}
        {result}
        now={now()}
        {nodeName}
        onclose={() => inspect(null)}
      />
    {:else}
      <aside class="gone">
        <Empty
          title="Event not loaded"
          text="It may be older than the loaded events, or from another cluster."
        >
          <Button onclick={() => inspect(null)}>Back to events</Button>
        </Empty>
      </aside>
    {/if}
  {/snippet}
</Split>

<style>
  .parts {
    display: flex;
    flex: 1;
    flex-direction: column;
    min-height: 0;
    overflow: hidden auto;
  }

  .parts > :global(*) {
    flex: none;
  }

  .placements,
  .events {
    display: flex;
    flex-direction: column;
    min-height: var(--size-editor);
  }

  .parts > .placements {
    flex-basis: 45%;
    margin-bottom: var(--space-2);
    border-bottom: var(--border-thin) solid var(--color-line);
  }

  .parts > .events {
    flex: 1 0 0;
  }

  footer {
    display: flex;
    align-items: center;
    justify-content: center;
    gap: var(--space-3);
    min-height: var(--space-8);
    border-top: var(--border-thin) solid var(--color-line);
    font-size: var(--text-small);
  }

  .gone {
    width: var(--size-inspector);
    border-left: var(--border-thin) solid var(--color-line);
  }
</style>
