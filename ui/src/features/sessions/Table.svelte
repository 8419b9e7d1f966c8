<!-- @component Table of texts, for the participants or the journal. -->
<script lang="ts">
  type Props = {
    label: string;
    /** Title and width in percent of each column. */
    columns: readonly (readonly [string, number])[];
    rows: readonly (readonly string[])[];
  };
  const { label, columns, rows }: Props = $props();
</script>

<table aria-label={label}>
  <thead>
    <tr>
      {#each columns as [column, width] (column)}
        <th scope="col" style:width="{width}%">{column}</th>
      {/each}
    </tr>
  </thead>
  <tbody>
    {#each rows as cells, place (place)}
      <tr>
        {#each cells as cell, column (column)}<td class="number">{cell}</td>{/each}
      </tr>
    {/each}
  </tbody>
</table>

<style>
  table {
    width: 100%;
    border-collapse: collapse;
    font-size: var(--text-small);
    table-layout: fixed;
  }

  th,
  td {
    padding: var(--space-1) var(--space-2) var(--space-1) 0;
    border-bottom: var(--border-thin) solid var(--color-line);
    font-weight: var(--weight-normal);
    text-align: left;
    vertical-align: top;
    overflow-wrap: anywhere;
  }

  th {
    color: var(--color-text-quiet);
    white-space: nowrap;
  }
</style>
