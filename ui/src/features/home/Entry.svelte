<!-- @component Line of the lists below the picture: a linked name, its state, and a time. -->
<script lang="ts">
  import type Play from "@lucide/svelte/icons/play";
  import type { Snippet } from "svelte";

  type Props = {
    icon: typeof Play;
    name: string;
    href: string;
    text: string;
    aside: string;
    /** Drawing below the line. */
    children?: Snippet;
  };
  const { icon: Icon, name, href, text, aside, children }: Props = $props();
</script>

<li>
  <Icon aria-hidden="true" />
  <p><a {href}>{name}</a> <span class="quiet">{text}</span></p>
  <span class="aside quiet number">{aside}</span>
  {#if children}<div>{@render children()}</div>{/if}
</li>

<style>
  li {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr) auto;
    column-gap: var(--space-2);
  }

  li > :global(svg) {
    width: var(--size-icon);
    height: var(--line-body);
    color: var(--color-text-quiet);
    stroke-width: 1.75;
  }

  p {
    display: flex;
    flex-wrap: wrap;
    column-gap: var(--space-2);
    overflow-wrap: anywhere;
  }

  a {
    color: inherit;
    font-weight: var(--weight-strong);
  }

  .aside {
    font-size: var(--text-small);
  }

  div {
    grid-column: 2 / -1;
    padding-top: var(--space-1);
  }
</style>
