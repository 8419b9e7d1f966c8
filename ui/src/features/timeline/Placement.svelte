<!-- @component Placement history of agents, as a timeline or a table. -->
<script lang="ts">
  import { type Snippet, untrack } from "svelte";

  import { pluralize } from "$lib/format/number";
  import { formatTime } from "$lib/format/time";
  import type { AgentView, NodeView } from "$lib/ipc/bindings";
  import { Past } from "$lib/state/past.svelte";
  import type { TimeRange } from "$lib/state/range";

  import { absencesOf } from "./absences";
  import { INSTANCE_KINDS, instancesOf } from "./instances";
  import InstancesTable from "./InstancesTable.svelte";
  import Timeline from "./Timeline.svelte";

  type Props = {
    agents: readonly AgentView[];
    nodes: readonly NodeView[];
    now: number;
    range: TimeRange;
    asTable: boolean;
    /** Name filter. All agents are shown if none matches. */
    text?: string;
    nodeName: (id: string) => string;
    onselect: (agent: string) => void;
    /** Chart above the lanes, which receives the start and the end of their time axis. */
    overview?: Snippet<[number, number]> | undefined;
  };
  const {
    agents,
    nodes,
    now,
    range,
    asTable,
    text = "",
    nodeName,
    onselect,
    overview,
  }: Props = $props();

  /**
   * Maximum number of pages of 1,000 events to load. They cover more than a quarter of an hour of a
   * busy cluster.
   */
  const MAX_PAGES = 8;
  /** Minimum span of the axis, in milliseconds. */
  const MIN_SPAN_MS = 60_000;

  const past = new Past(INSTANCE_KINDS);
  /** Start of the range of events to request. */
  const since = $derived(range.ms === null ? 0 : Date.now() - range.ms);

  $effect(() => {
    void past.load(since, MAX_PAGES);
  });

  const oldestEventTime = $derived(past.events[0]?.stamp.wall);
  /** Start of the timeline if all events are shown. */
  const beginning = $derived(Math.min(oldestEventTime ?? now, now - MIN_SPAN_MS));
  const visibleSpanMs = $derived(range.ms ?? now - beginning);
  const start = $derived(range.ms === null ? beginning : since);
  /**
   * Fingerprint that changes with the state of agents and nodes, but not with each metric sample.
   */
  const stateKey = $derived(
    [
      ...agents.map(({ id, node, since, phase }) => `${id} ${node} ${since} ${phase}`),
      ...nodes.map(({ id, scheduling }) => `${id} ${JSON.stringify(scheduling)}`),
    ].join("\n"),
  );
  /**
   * Depends on `stateKey` instead of `agents` and `nodes`, which change each second. Processing
   * thousands of events that often would take longer than a frame.
   */
  const history = $derived.by(() => {
    void stateKey;
    return instancesOf(
      past.events,
      untrack(() => ({ agents, nodes })),
      start,
    );
  });
  const recentInstances = $derived(
    history.instances.filter((instance) => (instance.until ?? now) >= now - visibleSpanMs),
  );
  const matchingInstances = $derived(recentInstances.filter(({ agent }) => agent.includes(text)));
  const instances = $derived(matchingInstances.length > 0 ? matchingInstances : recentInstances);
  const rangeLabel = $derived(
    range.ms === null
      ? `all events since ${formatTime(beginning, now)}`
      : range.hint.replace("The", "the"),
  );
</script>

{#if past.fault}
  <p class="note">Older events are not available. {past.fault}</p>
{:else if past.isTruncated}
  <p class="note">
    Shows the newest {pluralize(MAX_PAGES * 1_000, "event")} only.
  </p>
{/if}
{#if asTable}
  <InstancesTable {instances} {now} {nodeName} {onselect} />
{:else}
  <Timeline
    {nodes}
    {instances}
    cordons={history.cordons}
    absences={absencesOf(past.events)}
    {now}
    range={visibleSpanMs}
    {rangeLabel}
    {overview}
    {nodeName}
  />
{/if}

<style>
  .note {
    padding: 0 var(--space-4) var(--space-2);
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }
</style>
