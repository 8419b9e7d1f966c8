<!-- @component Latest runs of a schedule as a strip of marks, the newest last. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { describeRun, runMark } from "$lib/format/schedule";
  import type { ScheduledRun } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";

  /** Two weeks of nightly runs. */
  const MAX_RUNS = 14;

  type Props = { runs: readonly ScheduledRun[] };
  const { runs }: Props = $props();
</script>

{#if runs.length > 0}
  <span class="marks" role="group" aria-label="Latest runs">
    <span class="quiet" aria-hidden="true">Latest runs</span>
    {#each runs.slice(-MAX_RUNS) as run, index (index)}
      <span title={describeRun(run, now())}><StatusMark {...runMark(run)} bare /></span>
    {/each}
  </span>
{/if}

<style>
  .marks {
    display: inline-flex;
    position: relative;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1);
    font-size: var(--text-small);
  }
</style>
