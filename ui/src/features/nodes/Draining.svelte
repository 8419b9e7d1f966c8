<!-- @component Cordon or drain of a node, with the progress of the hand-offs. -->
<script lang="ts">
  import Meter from "$design/Meter.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { SchedulingView } from "$lib/ipc/bindings";
  import { schedulingStatus } from "$lib/format/node";
  import { count, pluralize } from "$lib/format/number";
  import { countdown, formatDateTime } from "$lib/format/time";
  import { agentHref } from "$lib/state/route.svelte";

  type Props = { scheduling: SchedulingView; now: number };
  const { scheduling, now }: Props = $props();

  const drain = $derived(scheduling.drain);
</script>

<div class="state" role="status">
  <StatusMark {...schedulingStatus(scheduling)} />
  <p>
    {#if drain === null}
      {scheduling.leaving
        ? "Shutting down. Its agents are moving."
        : "No new agents. Running agents stay."}
    {:else if drain.remaining === 0}
      No agents left. The computer can be switched off.
    {:else}
      {pluralize(drain.remaining, "agent")} left, {count(drain.moved)} moved.
    {/if}
  </p>
</div>
{#if drain !== null && drain.remaining > 0}
  <Meter
    share={drain.moved / (drain.moved + drain.remaining)}
    text="{count(drain.moved)} of {count(drain.moved + drain.remaining)}"
    label="Moved"
  />
  <p class="quiet" title={formatDateTime(drain.deadline)}>
    {#if drain.deadline > now}
      In <span class="number">{countdown(drain.deadline, now)}</span> the remaining agents restart elsewhere.
    {:else}
      Deadline passed. The remaining agents restart elsewhere.
    {/if}
  </p>
{/if}
{#if drain !== null && drain.failed.length > 0}
  <p class="failed">Could not move:</p>
  <ul>
    {#each drain.failed as failure (failure.name)}
      <li><a href={agentHref(failure.name)}>{failure.name}</a>: {failure.reason}</li>
    {/each}
  </ul>
{/if}

<style>
  .state {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: var(--space-1) var(--space-2);
    margin-bottom: var(--space-1);
  }

  .failed {
    margin-top: var(--space-2);
  }

  ul {
    display: grid;
    gap: var(--space-1);
    font-size: var(--text-small);
  }

  li a {
    text-decoration: underline;
  }
</style>
