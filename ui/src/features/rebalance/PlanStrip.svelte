<!-- @component Progress of a running rebalance, shown on every page, with a link to the plan. -->
<script lang="ts">
  import Meter from "$design/Meter.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { count } from "$lib/format/number";
  import { PLAN_STATUSES, planStatus, tally } from "$lib/format/plan";
  import type { PlanView } from "$lib/ipc/bindings";
  import { pageHref } from "$lib/state/route.svelte";

  type Props = { plan: PlanView };
  const { plan }: Props = $props();

  const status = $derived(PLAN_STATUSES[planStatus(plan)]);
  const counts = $derived(tally(plan));
</script>

<section aria-label="Planned moves">
  <StatusMark tone={status.tone} label="Rebalance {status.label.toLowerCase()}" />
  <Meter
    share={counts.done / counts.all}
    text="{count(counts.done)} of {count(counts.all)} moved"
    label="Agents moved"
  />
  {#if counts.failed > 0}<span class="number">{count(counts.failed)} failed</span>{/if}
  <a href={pageHref("computers", { show: "rebalance" })}>Show moves</a>
</section>

<style>
  section {
    display: flex;
    flex-wrap: wrap;
    flex: none;
    align-items: center;
    gap: var(--space-1) var(--space-4);
    padding: var(--space-1) var(--space-4);
    border-bottom: var(--border-thin) solid var(--color-line);
    background: var(--color-soft-active);
    font-size: var(--text-small);
  }

  a {
    margin-left: auto;
    text-decoration: underline;
  }
</style>
