<!-- @component Table of coordination objects. The first column names the row. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Table from "$design/Table.svelte";

  type Props = {
    /** A wide column takes twice the room. */
    columns: readonly { title: string; number?: boolean; wide?: boolean }[];
    rows: readonly (readonly string[])[];
    /** Command line that is suggested if there are no rows. */
    hint: string;
    /** Text that is shown before `hint` if there are no rows. */
    what: string;
    /** Actions of a row, by its index. */
    actions?: Snippet<[number]> | undefined;
  };
  const { columns, rows, hint, what, actions }: Props = $props();
</script>

{#if rows.length === 0}
  <p class="quiet">{what} <code>{hint}</code></p>
{:else}
  <Table dense layout="auto">
    <thead>
      <tr>
        {#each columns as column (column.title)}
          <th scope="col" class={{ number: column.number, wide: column.wide }}>{column.title}</th>
        {/each}
        {#if actions}<th scope="col"><span class="unseen">Actions</span></th>{/if}
      </tr>
    </thead>
    <tbody>
      {#each rows as row, rowIndex (`${row[0]} ${rowIndex}`)}
        <tr>
          {#each columns as column, columnIndex (column.title)}
            {#if columnIndex === 0}
              <th scope="row" title={row[columnIndex]}>{row[columnIndex]}</th>
            {:else}
              <td class={{ number: column.number, wide: column.wide }} title={row[columnIndex]}>
                {row[columnIndex]}
              </td>
            {/if}
          {/each}
          {#if actions}<td class="actions">{@render actions(rowIndex)}</td>{/if}
        </tr>
      {/each}
    </tbody>
  </Table>
{/if}

<style>
  p {
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  td:not(.actions, .wide) {
    max-width: var(--size-field-small);
  }

  /* The first and the wide column share the remaining width, and clip their text. */
  th:first-child {
    width: 35%;
    max-width: 0;
  }

  tr .wide {
    width: 65%;
    max-width: 0;
  }

  tr .actions {
    padding-right: 0;
    text-align: right;
  }

  @media (width < 480px) {
    .number:not(.wide) {
      display: none;
    }
  }
</style>
