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
  import { eventKey } from "$lib/format/event";
  import { severityOf } from "$lib/format/facets";
  import { foldEvents, foldOf, tonesOf } from "$lib/format/fold";
  import { count } from "$lib/format/number";
  import { resultOf } from "$lib/format/result";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { EventHistory, matchesFilter } from "$lib/state/history.svelte";
  import { follow, inspect, route, setQuery } from "$lib/state/route.svelte";

  import Placements from "./Placements.svelte";

  const nodeName = (id: string) => cluster.nodeName(id);
  const history = new EventHistory();

  const id = $derived(route().id);
  const correlation = $derived(route().query["correlation"] ?? "");
  const filter = $derived({
    text: (route().query["q"] ?? "").toLowerCase(),
    kind: route().query["kind"] ?? "",
    node: route().query["node"] ?? "",
    correlation,
  });
  const severity = $derived(route().query["severity"] ?? "");
  const hasEventFilter = $derived(Object.values(filter).some((value) => value !== ""));
  const hasAnyFilter = $derived(hasEventFilter || severity !== "");
  const knownEvents = $derived(history.withTraced(history.withOlder(cluster.events)));
  const matchingEvents = $derived(
    (hasEventFilter
      ? knownEvents.filter((event) => matchesFilter(event, filter, nodeName))
      : knownEvents
    ).toReversed(),
  );
  /** A filtered list is not folded, so that every match is visible. */
  const allFolds = $derived(
    hasEventFilter ? matchingEvents.map(foldOf) : foldEvents(matchingEvents),
  );
  const folds = $derived(
    severity === ""
      ? allFolds
      : allFolds.filter((fold) => tonesOf(fold).some((tone) => severityOf(tone) === severity)),
  );
  const visibleEvents = $derived(
    severity === "" ? matchingEvents : folds.flatMap(({ events }) => events),
  );
  /** Time of the oldest loaded event, if older ones exist. */
  const knownSince = $derived(history.hasOlder ? knownEvents[0]?.stamp.wall : undefined);
  const event = $derived(
    id === null ? undefined : knownEvents.find((candidate) => eventKey(candidate) === id),
  );
  const result = $derived(event && resultOf(event, knownEvents));
  const related = $derived(event === undefined ? [] : history.related(event, knownEvents));

  const clearFilters = () =>
    setQuery({ q: null, kind: null, node: null, correlation: null, severity: null });

  $effect(() => {
    void history.trace(correlation);
  });
  $effect(() => {
    if (cluster.eventsLoaded) void history.loadInitial(knownEvents);
  });
</script>

<Split inspecting={id !== null && cluster.eventsLoaded}>
  {#snippet main()}
    <FilterBar
      title="Activity"
      note={hasAnyFilter
        ? `${count(visibleEvents.length)} of ${count(knownEvents.length)}`
        : count(knownEvents.length)}
      text={route().query["q"] ?? ""}
      placeholder="Search events"
      ontext={(q) => setQuery({ q })}
      onclear={hasAnyFilter ? clearFilters : undefined}
    >
      <EventFilters events={knownEvents} nodes={cluster.nodes} {filter} {severity} />
      {#if filter.correlation !== ""}
        <Button small onclick={() => setQuery({ correlation: null })}>Only related events ×</Button>
      {/if}
      {#snippet tools()}
        <Button
          aria-pressed={history.paused}
          onclick={() => (history.paused ? history.resume() : history.pause(cluster.events))}
        >
          {history.paused ? `Resume · +${count(history.missedCount(cluster.events))}` : "Pause"}
        </Button>
      {/snippet}
    </FilterBar>
    {#if cluster.eventsLoaded && knownEvents.length === 0}
      <Empty
        title="No events yet"
        text="Starts, stops, moves, crashes, joins and losses of the whole cluster appear here."
      />
    {:else}
      <div class="parts">
        <div class="placements list-card">
          <Placements text={filter.text} node={filter.node}>
            {#snippet overview(from, until)}
              <EventHistogram events={visibleEvents} {from} {until} {knownSince} />
            {/snippet}
          </Placements>
        </div>
        <div class="events">
          {#if cluster.eventsLoaded && visibleEvents.length === 0}
            <Empty
              title="No matching events"
              text="None of the {count(knownEvents.length)} loaded events match. {history.fault ??
                ''}"
            >
              <Button onclick={clearFilters}>Clear filters</Button>
              {#if history.hasOlder}
                <Button
                  reason={history.isLoading ? "In progress." : null}
                  onclick={() => history.loadOlder(knownEvents)}
                >
                  {history.isLoading ? "Loading…" : "Load older"}
                </Button>
              {/if}
            </Empty>
          {:else}
            {#if filter.correlation !== ""}
              <Causes events={visibleEvents.toReversed()} {nodeName} />
            {/if}
            <EventsTable
              {folds}
              selected={id}
              now={now()}
              {nodeName}
              onselect={(id, isFollowing) => (isFollowing ? follow(id) : inspect(id))}
            />
          {/if}
        </div>
      </div>
      {#if cluster.eventsLoaded && visibleEvents.length > 0}
        <footer>
          {#if history.fault}
            <span class="quiet">{history.fault}</span>
          {/if}
          {#if history.hasOlder}
            <Button
              small
              look="ghost"
              reason={history.isLoading ? "In progress." : null}
              onclick={() => history.loadOlder(knownEvents)}
            >
              {history.isLoading ? "Loading…" : "Load older"}
            </Button>
          {:else}
            <span class="quiet">No older events. {history.retentionText}</span>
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
  }

  /* The lanes take the height that they need, and scroll only in a large cluster. */
  .parts > .placements {
    max-height: 75%;
    padding: var(--space-2) 0 var(--space-1);
  }

  .parts > .events {
    flex: 1 0 0;
    min-height: var(--size-editor);
  }

  /* A phone has room for only one of the two, and the events say more. */
  @media (width < 640px) {
    .parts > .events {
      order: -1;
      min-height: 85%;
    }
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
