<!-- @component Menu of the current page: pin, table columns and exports. -->
<script lang="ts">
  import Ellipsis from "@lucide/svelte/icons/ellipsis";
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import { cellsOf, tablesIn } from "$design/cells";
  import { isHidden, toggleColumn } from "$design/columns.svelte";
  import Popover from "$design/Popover.svelte";
  import { perform } from "$lib/state/actions";
  import { pageHash, pins, togglePin } from "$lib/state/pins.svelte";
  import { openSheet } from "$lib/state/ui.svelte";

  import { exportEntries } from "./exports";

  const pinned = $derived(pins().some(({ hash }) => hash === pageHash()));

  /**
   * Returns each data grid of the page with the titles of its hideable columns: all but the first.
   */
  const findGrids = () =>
    tablesIn(document)
      .filter((table) => table.getAttribute("role") === "grid")
      .map((table) => ({
        label: table.getAttribute("aria-label") ?? "",
        titles: cellsOf(table)[0]?.slice(1) ?? [],
      }));
</script>

<Popover label="This page">
  {#snippet trigger({ open, opened })}
    <Button
      look="icon"
      aria-label="Page menu"
      title="Pin, window, columns, export"
      aria-haspopup="dialog"
      aria-expanded={opened}
      onclick={open}><Ellipsis aria-hidden="true" /></Button
    >
  {/snippet}
  {#snippet body({ close })}
    {@const entries = exportEntries(document)}
    <div class="menu">
      <Button onclick={togglePin}>{pinned ? "Remove pin" : "Pin this page"}</Button>
      <Button
        onclick={() => {
          close();
          perform("view.window");
        }}>Open in a new window</Button
      >
      <Button
        onclick={() => {
          close();
          openSheet("notices");
        }}>Recent notices</Button
      >
      {#each untrack(findGrids) as { label, titles } (label)}
        <details>
          <summary>Columns of {label}</summary>
          {#each titles as title (title)}
            <label>
              <input
                type="checkbox"
                checked={!isHidden(label, title)}
                onchange={() => toggleColumn(label, title)}
              />{title}
            </label>
          {/each}
        </details>
      {/each}
      {#if entries.length > 0}
        <details>
          <summary>Export</summary>
          {#each entries as entry (entry.id)}
            <Button
              small
              look="ghost"
              onclick={() => {
                close();
                entry.run();
              }}>{entry.title}</Button
            >
          {/each}
        </details>
      {/if}
    </div>
  {/snippet}
</Popover>

<style>
  .menu,
  details[open] {
    display: grid;
    gap: var(--space-1);
  }

  summary {
    padding: var(--space-1);
    cursor: pointer;
  }

  label {
    display: flex;
    gap: var(--space-2);
    padding: var(--space-half) var(--space-2);
  }
</style>
