<!-- @component Table of coordination objects. The first column names the row. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = {
    /** A wide column takes twice the room. */
    columns: readonly { title: string; number?: boolean; wide?: boolean }[];
    rows: readonly (readonly string[])[];
    /** Command line that is suggested if there are no rows. */
    hint: string;
    what: string;
    /** Actions of a row, by its index. */
    actions?: Snippet<[number]> | undefined;
  };
  const { columns, rows, hint, what, actions }: Props = $props();
</script>

{#if rows.length === 0}
  <p class="quiet">{what} <code>{hint}</code></p>
{:else}
  <table>
    <thead>
      <tr>
        {#each columns as column (column.title)}
          <th scope="col" class={{ number: column.number, wide: column.wide }}>{column.title}</th>
        {/each}
        {#if actions}<th scope="col"><span class="unseen">Actions</span></th>{/if}
      </tr>
    </thead>
    <tbody>
      {#each rows as row, place (`${row[0]} ${place}`)}
        <tr>
          {#each columns as column, at (column.title)}
            {#if at === 0}
              <th scope="row" title={row[at]}>{row[at]}</th>
            {:else}
              <td class={{ number: column.number, wide: column.wide }} title={row[at]}>{row[at]}</td
              >
            {/if}
          {/each}
          {#if actions}<td class="actions">{@render actions(place)}</td>{/if}
        </tr>
      {/each}
    </tbody>
  </table>
{/if}

<style>
  p {
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  table {
    width: 100%;
    border-collapse: collapse;
    font-size: var(--text-small);
  }

  /* The first column and the wide one share what the others leave, and are cut if they must. */
  th,
  td {
    overflow: hidden;
    max-width: var(--size-field-small);
    height: var(--size-control-small);
    padding: 0 var(--space-3) 0 0;
    font-weight: var(--weight-normal);
    text-align: left;
    text-overflow: ellipsis;
    white-space: nowrap;
  }

  :is(th, td):first-child {
    width: 35%;
    max-width: 0;
  }

  .wide {
    width: 65%;
    max-width: 0;
  }

  .number {
    font-variant-numeric: tabular-nums;
    text-align: right;
  }

  :is(th, td):last-child {
    padding-right: 0;
  }

  .actions {
    max-width: none;
    padding: var(--space-half) 0;
    text-align: right;
  }

  thead th {
    color: var(--color-text-quiet);
  }

  @media (width < 480px) {
    .number:not(.wide) {
      display: none;
    }
  }
</style>
