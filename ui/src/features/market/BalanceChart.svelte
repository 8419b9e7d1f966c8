<!-- @component Balance of an account over the time of its statement. -->
<script lang="ts">
  import { formatDateTime, formatTime } from "$lib/format/time";
  import type { Statement } from "$lib/ipc/bindings";

  import { balanceSteps, level, WIDTH } from "./plot";
  import Plot from "./Plot.svelte";

  type Props = { statement: Statement };
  const { statement }: Props = $props();

  const lines = $derived(statement.lines);
  const from = $derived(lines[0]?.at ?? 0);
  const until = $derived(lines.at(-1)?.at ?? 0);
  const most = $derived(Math.max(1, ...lines.map(({ balance }) => balance)));
  const minBalance = $derived(Math.min(...lines.map(({ balance }) => balance)));
  const steps = $derived(balanceSteps(lines, most));
</script>

<!-- No chart for the account that issues credits, whose balance is negative. -->
{#if minBalance >= 0}
  <figure title="From {formatDateTime(from)} to {formatDateTime(until)}">
    <Plot
      {most}
      marks={[most, statement.balance]}
      times={[formatTime(from, until), formatTime(until, until)]}
    >
      <path d={steps} />
      <line
        x1="0"
        x2={WIDTH}
        y1={level(statement.balance, most)}
        y2={level(statement.balance, most)}
      />
    </Plot>
  </figure>
{/if}

<style>
  figure {
    margin: 0;
  }

  path {
    stroke: var(--color-status-active);
  }

  line {
    stroke: var(--color-line-strong);
    stroke-dasharray: 4 4;
  }
</style>
