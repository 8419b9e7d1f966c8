<!-- @component Calls as a table: one row for each caller and callee. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Table from "$design/Table.svelte";
  import type { CallEdge } from "$lib/ipc/bindings";
  import { count } from "$lib/format/number";
  import { agentHref } from "$lib/state/route.svelte";

  import { SLOW_US } from "./findings";
  import { byName } from "./layout";
  import { formatMean, formatRate, OUTSIDERS, sourceId } from "./stats";

  type Props = {
    label: string;
    edges: readonly CallEdge[];
    /** Ends of a call that a row names. */
    ends: "from" | "to" | "both";
    nodeName: (id: string) => string;
  };
  const { label, edges, ends, nodeName }: Props = $props();

  const FIRST_ROWS = 12;
  const HEADINGS = { from: "Caller", to: "Agent", both: "Caller → agent" };

  let showsAll = $state(false);

  /** Failed and slow calls come first, so that a shortened table has them. */
  const rankOf = ({ stats }: CallEdge) =>
    stats.errors > 0 ? 0 : (stats.mean_us ?? 0) >= SLOW_US ? 1 : 2;
  const keyOf = ({ from, to }: CallEdge) =>
    `${sourceId(from)} ${to} ${from.kind === "agent" ? "" : from.node}`;
  const rows = $derived(
    edges
      .toSorted((a, b) => rankOf(a) - rankOf(b) || byName(keyOf(a), keyOf(b)))
      .slice(0, showsAll ? undefined : FIRST_ROWS),
  );
</script>

<Table {label} dense>
  <thead>
    <tr>
      <th scope="col" class="who">{HEADINGS[ends]}</th>
      <th scope="col" class="number spare" title="In the last 10 seconds">Rate</th>
      <th scope="col" class="number" title="Since Covey started on the caller's computer">Calls</th>
      <th scope="col" class="number">Failed</th>
      <th scope="col" class="number" title="Average wait for an answer">Time</th>
    </tr>
  </thead>
  <tbody>
    {#each rows as edge (keyOf(edge))}
      {const { from, to, stats, last_error } = $derived(edge)}
      <tr>
        <th scope="row" class="wrap">
          {#if ends !== "to"}
            {#if from.kind === "agent"}
              <a href={agentHref(from.name)}>{from.name}</a>
            {:else}
              {OUTSIDERS.get(sourceId(from))} on {nodeName(from.node)}
            {/if}
          {/if}
          {#if ends === "both"}→{/if}
          {#if ends !== "from"}<a href={agentHref(to)}>{to}</a>{/if}
          {#if last_error}<p class="quiet">Last error: <code>{last_error}</code></p>{/if}
        </th>
        <td class="number spare">{formatRate(stats)}</td>
        <td class="number">{count(stats.calls)}</td>
        <td class={["number", { bad: stats.errors > 0 }]}>{count(stats.errors)}</td>
        <td class="number">{formatMean(stats.mean_us)}</td>
      </tr>
    {/each}
  </tbody>
</Table>
{#if rows.length < edges.length}
  <Button small onclick={() => (showsAll = true)}>Show all {count(edges.length)}</Button>
{/if}

<style>
  .who {
    width: 44%;
  }

  a {
    font-weight: var(--weight-strong);
  }

  .bad {
    color: var(--color-text-bad);
  }
</style>
