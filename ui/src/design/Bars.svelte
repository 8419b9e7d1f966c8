<!-- @component List of amounts, each with a label, a bar and a number. -->
<script lang="ts">
  import type { ComponentProps } from "svelte";

  import Bar from "./Bar.svelte";

  type Row = ComponentProps<typeof Bar> & { label: string; amount: string };
  type Props = { rows: readonly Row[] };
  const { rows }: Props = $props();
</script>

<dl>
  {#each rows as { label, amount, ...bar } (label)}
    <dt title={label}>{label}</dt>
    <dd>
      <Bar {...bar} />
      <span class="number">{amount}</span>
    </dd>
  {/each}
</dl>

<style>
  dl {
    display: grid;
    grid-template-columns: fit-content(40%) minmax(0, 1fr) max-content;
    gap: var(--space-2) var(--space-3);
    align-items: center;
  }

  dt {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }

  dd {
    display: grid;
    grid-template-columns: subgrid;
    grid-column: span 2;
    align-items: center;
  }

  .number {
    text-align: right;
  }
</style>
