<!-- @component Row of a card: an icon, a linked name, a figure and a status mark. -->
<script lang="ts">
  import ExternalLink from "@lucide/svelte/icons/external-link";
  import type { Snippet } from "svelte";
  import type { HTMLLiAttributes } from "svelte/elements";

  import StatusMark from "$design/StatusMark.svelte";
  import type { Tone } from "$design/tone";

  type Props = HTMLLiAttributes & {
    name: string;
    /** Target of the name; undefined for plain text. */
    href?: string | undefined;
    /** URL that a link beside the name opens in a new tab. */
    webPage?: string | undefined;
    figure: string;
    look: "plain" | "weak" | "bad" | "lit" | "dashed" | "dashed-lit";
    mark?: { tone: Tone; label: string };
    /** Second line. */
    below?: Snippet;
    /** The icon. */
    children: Snippet;
  };
  const { name, href, webPage, figure, look, mark, below, children, ...rest }: Props = $props();
</script>

<li class={look} {...rest}>
  <span class="icon">{@render children()}</span>
  <span class="texts">
    <span class="title">
      {#if href === undefined}
        <span class="name clip" title={name}>{name}</span>
      {:else}
        <a class="name clip" {href} title={name} draggable="false">{name}</a>
      {/if}
      {#if webPage !== undefined}
        <a
          class="open"
          href={webPage}
          target="_blank"
          rel="noopener"
          draggable="false"
          aria-label="Open {name}"
          title="Open {webPage}"
        >
          <ExternalLink aria-hidden="true" />
        </a>
      {/if}
    </span>
    <span class="figure">{figure}</span>
  </span>
  <!-- Only exceptions get a mark, so that they stand out among many chips. -->
  {#if mark?.tone === "ok"}
    <span class="unseen">{mark.label}</span>
  {:else if mark}
    <StatusMark {...mark} bare />
  {/if}
  {#if below}<div class="below">{@render below()}</div>{/if}
</li>

<style>
  li {
    position: relative;
    display: grid;
    grid-template-columns: auto minmax(0, 1fr) auto;
    align-content: center;
    align-items: center;
    column-gap: var(--space-2);
    min-height: var(--size-row);
    padding: var(--space-1) var(--space-2);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-chip);
    -webkit-user-select: none;
    user-select: none;
    transition:
      background var(--motion-calm),
      border-color var(--motion-calm);
  }

  .plain:hover,
  .weak:hover {
    border-color: var(--color-line-strong);
  }

  li > :global(.status) {
    justify-content: center;
    width: var(--size-icon);
  }

  li:has(> .below) {
    padding-block: var(--size-meter);
  }

  li:has(> .below) .icon {
    grid-row: span 2;
  }

  .below {
    display: grid;
    grid-column: 2 / -1;
    grid-template-columns: minmax(0, 1fr) var(--size-icon);
    align-items: center;
    column-gap: var(--space-2);
    min-height: var(--line-body);
    color: var(--color-text-quiet);
    font-size: var(--text-tiny);
  }

  .below :global(.strip.small) {
    gap: var(--space-half);
    height: var(--space-2);
  }

  .below :global(.strip.small [data-state="up"]) {
    opacity: 0.5;
  }

  .below :global(.strip.small [data-state="down"]) {
    min-height: 65%;
  }

  .below > :global(.anchor) {
    grid-column: 2;
  }

  .icon {
    position: relative;
    display: inline-flex;
    flex: none;
    color: var(--color-text-quiet);
  }

  .icon :global(svg) {
    width: var(--size-icon);
    height: var(--size-icon);
    stroke-width: 1.75;
  }

  .open :global(svg) {
    width: var(--space-3);
    height: var(--space-3);
  }

  /* A long name pushes the figure to a second line, so that the figure stays whole. */
  .texts {
    display: flex;
    flex: 1;
    flex-wrap: wrap;
    align-items: baseline;
    column-gap: var(--space-1);
    min-width: 0;
    overflow-wrap: anywhere;
  }

  .texts:has(+ .unseen) {
    grid-column: 2 / -1;
  }

  .title {
    display: flex;
    gap: var(--space-1);
    min-width: 0;
  }

  .name {
    color: var(--color-text);
    font-weight: var(--weight-strong);
  }

  /* The padding enlarges the target without moving the texts. */
  .open {
    display: inline-flex;
    align-self: center;
    margin: calc(-1 * var(--size-meter));
    padding: var(--size-meter);
    color: var(--color-line-control);
  }

  li:hover .open {
    color: var(--color-link);
  }

  .figure {
    margin-left: auto;
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }

  .figure:empty {
    display: none;
  }

  .weak .figure {
    color: var(--color-text-yellow);
  }

  .bad {
    border-color: var(--color-status-bad);
    background: var(--color-soft-bad);
  }

  .bad .figure {
    color: var(--color-text-bad);
  }

  .dashed,
  .dashed-lit {
    min-height: var(--size-control);
    padding-block: var(--space-half);
    border-style: dashed;
    border-color: var(--color-line-strong);
    background: none;
  }

  :is(.dashed, .dashed-lit) .name {
    color: var(--color-text-quiet);
    font-weight: var(--weight-normal);
  }

  .lit,
  .dashed-lit {
    border-color: var(--color-accent);
    background: var(--color-soft-active);
  }

  :is(.lit, .dashed-lit) :is(.figure, .icon),
  .dashed-lit .name {
    color: var(--color-text-soft);
  }
</style>
