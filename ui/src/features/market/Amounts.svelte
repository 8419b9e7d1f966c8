<!-- @component Amounts of credits with their labels, as on a receipt. -->
<script lang="ts">
  type Props = {
    label: string;
    rows: readonly (readonly [label: string, amount: string])[];
    /** True if the last row is the result of the others. */
    sums?: boolean;
  };
  const { label, rows, sums = false }: Props = $props();
</script>

<table aria-label={label} class={{ sums }}>
  <tbody>
    {#each rows as [text, amount], index (index)}
      <tr><th scope="row">{text}</th><td class="number">{amount}</td></tr>
    {/each}
  </tbody>
</table>

<style>
  table {
    width: 100%;
    border-collapse: collapse;
  }

  th {
    padding: var(--space-1) 0;
    font-weight: inherit;
    text-align: left;
    overflow-wrap: anywhere;
  }

  td {
    text-align: right;
  }

  .sums tr:last-child {
    border-top: var(--border-thin) solid var(--color-line-strong);
    font-weight: var(--weight-strong);
  }
</style>
