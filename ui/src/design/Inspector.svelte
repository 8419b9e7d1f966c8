<!-- @component Side panel with the details of one object. Fills the screen on narrow screens. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import X from "@lucide/svelte/icons/x";

  import Button from "./Button.svelte";

  type Props = {
    title: string;
    kind: string;
    onclose: () => void;
    head?: Snippet;
    children: Snippet;
  };
  const { title, kind, onclose, head, children }: Props = $props();
</script>

<aside aria-label="{kind} {title}">
  <header>
    <div class="line">
      <p class="kind">{kind}</p>
      <Button look="icon" small aria-label="Close {title}" onclick={onclose}><X /></Button>
    </div>
    <h2 class="title">{title}</h2>
    {#if head}{@render head()}{/if}
  </header>
  <!-- A region that scrolls must be reachable by keyboard. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div class="body" tabindex="0" role="group" aria-label="Details of {title}">
    {@render children()}
  </div>
</aside>

<style>
  aside {
    display: flex;
    flex-direction: column;
    width: var(--size-inspector);
    min-width: 0;
    min-height: 0;
    border-left: var(--border-thin) solid var(--color-line);
    background: var(--color-surface);
  }

  header {
    display: grid;
    gap: var(--space-1);
    padding: var(--space-3) var(--space-4);
    border-bottom: var(--border-thin) solid var(--color-line);
  }

  .line {
    display: flex;
    align-items: center;
    justify-content: space-between;
    margin-right: calc(-1 * var(--space-1));
  }

  .kind {
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }

  .title {
    overflow-wrap: anywhere;
    font-size: var(--text-title);
    line-height: var(--line-lead);
    letter-spacing: -0.01em;
  }

  .body {
    flex: 1;
    min-height: 0;
    padding: 0 var(--space-4) var(--space-6);
    overflow: auto;
    overscroll-behavior: contain;
  }

  .body:focus-visible {
    outline-offset: calc(-1 * var(--border-focus));
  }

  @media (width < 900px) {
    aside {
      position: fixed;
      inset: 0;
      z-index: var(--layer-sheet);
      width: auto;
      border: none;
    }
  }
</style>
