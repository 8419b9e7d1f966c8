<!-- @component Events of an agent or of its replicas. A part of the page of an agent. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Section from "$design/Section.svelte";
  import { type AgentGroup, isReplicaSet } from "$features/agents/rows";
  import RecentEvents from "$features/events/RecentEvents.svelte";
  import { mentions } from "$lib/format/event";
  import { foldEvents } from "$lib/format/fold";
  import { now } from "$lib/state/clock.svelte";
  import { Past } from "$lib/state/past.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  type Props = { group: AgentGroup; nodeName: (id: string) => string };
  const { group, nodeName }: Props = $props();

  /** Maximum number of lines. The page Activity shows all events. */
  const MAX_LINES = 100;

  const past = untrack(() => {
    const { id } = group;
    // The names of replicas begin with the name of the service.
    return new Past(null, isReplicaSet(group) ? { text: `"${id}.` } : { name: id });
  });
  /**
   * Names joined into a string, which compares by value, so that a change of metrics does not
   * recompute `events`.
   */
  const names = $derived([group.id, ...group.agents.map(({ id }) => id)].join("\n"));
  const events = $derived.by(() => {
    const nameSet = new Set(names.split("\n"));
    return past.events.filter((event) => mentions(event).agents.some((name) => nameSet.has(name)));
  });

  $effect(() => void past.load(0, 1));
</script>

<Section title="Activity" card>
  {#snippet tools()}
    <a href={pageHref("activity", { q: group.id })}>Search all activity</a>
  {/snippet}
  {#if past.fault}<p class="quiet">Older events are not available. {past.fault}</p>{/if}
  <RecentEvents
    folds={foldEvents(events.toReversed(), MAX_LINES)}
    now={now()}
    {nodeName}
    none="No activity yet."
  />
</Section>
