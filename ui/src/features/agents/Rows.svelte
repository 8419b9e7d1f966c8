<!-- @component List of rows of fields, with buttons that add and remove a row. -->
<script lang="ts" generics="Row">
  import { type Snippet, tick } from "svelte";
  import Plus from "@lucide/svelte/icons/plus";
  import X from "@lucide/svelte/icons/x";

  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";

  type Props = {
    /** Name of one row, in lower case. */
    noun: string;
    hint: string;
    fault: string | undefined;
    rows: Row[];
    create: () => Row;
    fields: Snippet<[Row]>;
  };
  let { noun, hint, fault, rows = $bindable(), create, fields }: Props = $props();

  let list: HTMLElement;
  let addButton = $state<HTMLButtonElement>();

  async function add() {
    rows.push(create());
    await tick();
    [...list.querySelectorAll(".row")].at(-1)?.querySelector("input")?.focus();
  }

  function remove(index: number) {
    rows.splice(index, 1);
    addButton?.focus();
  }
</script>

<div class="rows" bind:this={list}>
  {#each rows as row, index (row)}
    <div class="row" role="group" aria-label="{noun} {index + 1}">
      <Columns>{@render fields(row)}</Columns>
      <Button look="icon" aria-label="Remove {noun} {index + 1}" onclick={() => remove(index)}>
        <X />
      </Button>
    </div>
  {/each}
  <div class="add">
    <Button small onclick={add} bind:element={addButton}>
      <Plus aria-hidden="true" />Add a {noun}
    </Button>
    <p class={fault ? "fault" : "quiet"} role={fault ? "alert" : undefined}>{fault ?? hint}</p>
  </div>
</div>

<style>
  .rows {
    display: grid;
    gap: var(--space-2);
  }

  .row {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    gap: var(--space-1);
  }

  /* The fields of one row lie closer together than two rows. */
  .row > :global(.columns) {
    row-gap: var(--space-2);
    margin-bottom: var(--space-2);
  }

  .row > :global(button) {
    margin-top: var(--space-6);
  }

  .add {
    display: flex;
    align-items: center;
    gap: var(--space-3);
  }

  p {
    font-size: var(--text-small);
    line-height: var(--line-tight);
  }

  .fault {
    color: var(--color-text-bad);
  }
</style>
