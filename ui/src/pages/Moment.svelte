<!--
  @component
  Time that was selected in a chart: the load and the agents then, and the events around it. A part
  of the page Load.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import RecentEvents from "$features/events/RecentEvents.svelte";
  import { causeOf, meanCpu } from "$features/load/shares";
  import { byLoad } from "$features/load/summary";
  import PastPlacements from "$features/timeline/PastPlacements.svelte";
  import { type Fold, foldEvents } from "$lib/format/fold";
  import { formatMetric } from "$lib/format/metric";
  import { formatTime } from "$lib/format/time";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { queryEvents } from "$lib/state/commands";
  import type { ComputerLoad } from "$lib/state/load.svelte";

  type Props = {
    at: number;
    /** Load of the computers at that time. */
    computers: readonly ComputerLoad[];
    /** Time that one step of the charts covers, in milliseconds. */
    stepMs: number;
    onclose: () => void;
  };
  const { at, computers, stepMs, onclose }: Props = $props();

  /**
   * Margin around the selected step within which events are shown as possible causes of the load.
   */
  const MARGIN_MS = 60_000;
  const MAX_LINES = 12;
  const MAX_COMPUTERS = 3;

  const loads = $derived(
    byLoad(computers)
      .slice(0, MAX_COMPUTERS)
      .flatMap((computer) => {
        const { node, name } = computer;
        const cpu = meanCpu(computer);
        if (cpu === null) return [];
        const cause = causeOf(computer);
        const share = (percent: number) => formatMetric("percent", Math.round(percent));
        const ending = cause ? `, and ${cause.name} used ${share(cause.percent)}` : "";
        return [{ node, name, text: `was ${share(cpu)} busy${ending}.` }];
      }),
  );

  let folds = $state.raw<readonly Fold[]>();
  let fault = $state<string>();

  $effect(() => {
    let isCurrent = true;
    const range = { since: at - MARGIN_MS, until: at + stepMs + MARGIN_MS };
    void queryEvents({ ...range, limit: 500 }).then((result) => {
      if (!isCurrent) return;
      fault = result.ok ? undefined : result.text;
      folds = result.ok ? foldEvents(result.value.events, MAX_LINES) : [];
    });
    return () => (isCurrent = false);
  });
</script>

<Section title="Around {formatTime(at, now())}" card>
  {#snippet tools()}<Button small onclick={onclose}>Back to now</Button>{/snippet}
  <div class="then">
    {#each loads as { node, name, text } (node)}<p><strong>{name}</strong> {text}</p>{/each}
  </div>
  <div class="then">
    <p class="quiet">Agents that ran, whether busy or idle:</p>
    <PastPlacements
      {at}
      agents={cluster.agents}
      nodes={cluster.nodes}
      nodeName={(id) => cluster.nodeName(id)}
    />
  </div>
  {#if fault}
    <p class="quiet">{fault}</p>
  {:else if folds}
    <RecentEvents
      {folds}
      now={now()}
      nodeName={(id) => cluster.nodeName(id)}
      none="No events within a minute."
    />
  {:else}
    <p class="quiet" role="status">Loading…</p>
  {/if}
</Section>

<style>
  .then {
    margin-bottom: var(--space-3);
  }
</style>
