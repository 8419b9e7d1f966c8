<!-- @component One event: sentence, observers, cause and the stored record. -->
<script lang="ts">
  import Copy from "$design/Copy.svelte";
  import Folded from "$design/Folded.svelte";
  import Properties from "$design/Properties.svelte";
  import Inspector from "$design/Inspector.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { EventView } from "$lib/ipc/bindings";
  import { exitSentence } from "$lib/format/agent";
  import {
    correlationOf,
    eventLabel,
    eventSentence,
    eventTone,
    isClusterChange,
    recordOf,
  } from "$lib/format/event";
  import { foldOf } from "$lib/format/fold";
  import { ago, formatDateTime, period } from "$lib/format/time";
  import { ownerName } from "$lib/state/people";
  import { correlationHref, eventHref, nodeHref } from "$lib/state/route.svelte";

  import Claims from "./Claims.svelte";
  import RecentEvents from "./RecentEvents.svelte";
  import Sentence from "./Sentence.svelte";

  type Props = {
    event: EventView;
    related: readonly EventView[];
    /** Event that records the result of the action. */
    result: EventView | undefined;
    now: number;
    nodeName: (id: string) => string;
    onclose: () => void;
  };
  const { event, related, result, now, nodeName, onclose }: Props = $props();

  const correlation = $derived(correlationOf(event));
  const parent = $derived(event.payload.kind === "reported" ? event.payload.parent : undefined);
  const json = $derived(JSON.stringify(recordOf(event), null, 2));
</script>

<Inspector title={eventLabel(event)} kind="Event" {onclose}>
  <Section title="Summary">
    <p class="sentence">
      <StatusMark tone={eventTone(event)} label={eventLabel(event)} bare />
      <span><Sentence parts={eventSentence(event)} {nodeName} /></span>
    </p>
    <Properties>
      <dt>Time</dt>
      <dd>
        {formatDateTime(event.stamp.wall)}<br /><span class="quiet">
          {ago(event.stamp.wall, now)}
        </span>
      </dd>
      <dt>Computer</dt>
      <dd>
        {#if isClusterChange(event)}
          All computers
        {:else}
          <a href={nodeHref(event.origin)}>{nodeName(event.origin)}</a>
        {/if}
      </dd>
      <dt>Triggered by</dt>
      <dd>
        {#if event.actor}
          <a href={nodeHref(event.actor)}>{ownerName(event.actor)}</a>
        {:else}
          Automatic
        {/if}
      </dd>
      {#if result}
        <dt>Result</dt>
        <dd>
          <Sentence parts={eventSentence(result)} {nodeName} />
          <span class="quiet">after {period(result.stamp.wall - event.stamp.wall)}</span>
        </dd>
      {/if}
      {#if event.payload.kind === "agent_exited"}
        <dt>Exit</dt>
        <dd>{exitSentence(event.payload.reason)}</dd>
      {/if}
      {#if parent !== undefined}
        <dt>Caused by</dt>
        <dd><a href={eventHref(parent)}>Earlier event</a></dd>
      {/if}
    </Properties>
  </Section>
  {#if event.payload.kind === "claim_lost"}
    <Claims payload={event.payload} loser={event.origin} {nodeName} />
  {/if}
  <Section title="Related events">
    {#snippet tools()}
      {#if correlation !== undefined}<a href={correlationHref(correlation)}>Show all</a>{/if}
    {/snippet}
    <RecentEvents folds={related.map(foldOf)} {now} {nodeName} none="No related events." />
  </Section>
  <div class="record">
    <Folded label="Technical details">
      <pre>{json}</pre>
      <Copy text={json} what="the event" />
    </Folded>
  </div>
</Inspector>

<style>
  .sentence {
    display: flex;
    align-items: baseline;
    gap: var(--space-2);
    margin-bottom: var(--space-3);
    font-size: var(--text-lead);
    line-height: var(--line-lead);
  }

  .record {
    margin-top: var(--space-4);
  }

  pre {
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
