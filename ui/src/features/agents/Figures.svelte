<!-- @component Present figures of an agent, or the sums of its copies. Shows only measured ones. -->
<script lang="ts">
  import { formatMetric } from "$lib/format/metric";
  import { count } from "$lib/format/number";
  import { followAgentUsage, usageOf } from "$lib/state/usage.svelte";

  import { type AgentGroup, totalTraffic } from "./rows";

  type Props = { group: AgentGroup };
  const { group }: Props = $props();

  /** Without the direct clients of a stack, its counts would look like an idle service. */
  const traffic = $derived(
    totalTraffic(group.agents.filter((agent) => !agent.traffic?.is_partial)),
  );
  const usage = $derived(usageOf(group.agents));
  /** Node of a single agent; undefined makes all nodes report. */
  const host = $derived(
    group.agents.length === 1 ? (group.agents[0].node ?? undefined) : undefined,
  );
  const figure = (label: string, value: number | undefined, format = count, isBad = false) =>
    value === undefined ? [] : [{ label, text: format(value), isBad }];
  const figures = $derived([
    ...figure("Tokens a second", traffic.tokens_per_s),
    ...figure("Tools", traffic.tools),
    ...figure("Requests in the last minute", traffic.requests_per_min),
    ...figure("Failed requests", traffic.errors_per_min, count, Boolean(traffic.errors_per_min)),
    ...figure("Open connections", traffic.connections),
    ...figure("CPU", usage.cpu, (value) => formatMetric("percent", value)),
    ...figure("Memory", usage.memory, (value) => formatMetric("bytes", value)),
  ]);

  $effect(() => followAgentUsage(host));
</script>

{#if figures.length > 0}
  <dl>
    {#each figures as { label, text, isBad } (label)}
      <div>
        <dt class="quiet">{label}</dt>
        <dd class={["number", { bad: isBad }]}>{text}</dd>
      </div>
    {/each}
  </dl>
{/if}

<style>
  dl {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(var(--size-field-small), 1fr));
    gap: var(--space-3);
  }

  div {
    display: grid;
    align-content: space-between;
    gap: var(--space-1);
    padding: var(--space-3) var(--space-4);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }

  dt {
    font-size: var(--text-small);
  }

  dd {
    font-size: var(--text-vital);
    font-weight: var(--weight-medium);
    text-align: left;
  }

  .bad {
    color: var(--color-text-bad);
  }
</style>
