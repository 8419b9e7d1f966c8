<!-- @component Header of a table page: title, row count and filters. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import Search from "@lucide/svelte/icons/search";

  import Button from "./Button.svelte";

  type Props = {
    title: string;
    note: string;
    text: string;
    placeholder: string;
    ontext: (text: string) => void;
    onclear: (() => void) | undefined;
    children?: Snippet;
    tools: Snippet;
  };
  const { title, note, text, placeholder, ontext, onclear, children, tools }: Props = $props();
</script>

<header>
  <h1>{title}</h1>
  <span class="number quiet" role="status">{note}</span>
  <div class="tools">{@render tools()}</div>
  <div class="filters" role="search">
    <span class="search">
      <Search aria-hidden="true" />
      <input
        data-filter
        type="search"
        aria-label="Filter {title.toLowerCase()}"
        {placeholder}
        value={text}
        oninput={(event) => ontext(event.currentTarget.value)}
        onkeydown={(event) => {
          if (event.key === "Escape") event.currentTarget.blur();
        }}
        autocomplete="off"
        spellcheck="false"
      />
    </span>
    {@render children?.()}
    {#if onclear}<Button small look="ghost" onclick={onclear}>Clear</Button>{/if}
  </div>
</header>

<style>
  header {
    display: grid;
    grid-template-columns: auto auto 1fr;
    align-items: baseline;
    gap: var(--space-2) var(--space-3);
    padding: var(--space-3) var(--space-page);
  }

  .tools {
    display: flex;
    flex-wrap: wrap;
    justify-content: flex-end;
    gap: var(--space-2);
  }

  .filters {
    display: flex;
    flex-wrap: wrap;
    grid-column: 1 / -1;
    align-items: center;
    gap: var(--space-2);
  }

  .search {
    position: relative;
    flex: 0 1 var(--size-search);
    min-width: var(--size-field-small);
  }

  .search :global(svg) {
    position: absolute;
    top: 50%;
    left: var(--space-2);
    width: var(--size-icon);
    height: var(--size-icon);
    color: var(--color-text-quiet);
    transform: translateY(-50%);
    pointer-events: none;
  }

  header :global(:is(input, select)) {
    height: var(--size-control);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-surface);
  }

  input {
    width: 100%;
    padding: 0 var(--space-2) 0 var(--space-8);
  }

  input::placeholder {
    color: var(--color-text-quiet);
  }

  header :global(select) {
    max-width: var(--size-pane);
    padding: 0 var(--space-2);
  }
</style>
