<!-- @component Table of texts, for the participants or the journal. -->
<script lang="ts">
  import Table from "$design/Table.svelte";

  type Props = {
    label: string;
    /** Title and width in percent of each column. */
    columns: readonly (readonly [string, number])[];
    rows: readonly (readonly string[])[];
  };
  const { label, columns, rows }: Props = $props();
</script>

<Table dense {label}>
  <thead>
    <tr>
      {#each columns as [column, width] (column)}
        <th scope="col" style:width="{width}%">{column}</th>
      {/each}
    </tr>
  </thead>
  <tbody>
    {#each rows as cells, index (index)}
      <tr>
        {#each cells as cell, column (column)}<td class="wrap">{cell}</td>{/each}
      </tr>
    {/each}
  </tbody>
</Table>
