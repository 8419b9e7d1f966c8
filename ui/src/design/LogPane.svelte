<!-- @component Log lines. Follows the end of the log until the user scrolls up. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import { tick } from "svelte";

  type Props = {
    label: string;
    /** Lines that `children` shows; each change scrolls to the end. */
    lines: readonly unknown[];
    following?: boolean;
    children: Snippet;
  };
  let { label, lines, following = $bindable(true), children }: Props = $props();

  /** Distance from the end, in pixels, that still counts as the end: about one line. */
  const END_TOLERANCE_PX = 24;

  let pane = $state<HTMLElement>();

  $effect(() => {
    void lines;
    if (following) void tick().then(() => pane?.scrollTo({ top: pane.scrollHeight }));
  });
</script>

<!-- A region that scrolls must be reachable by keyboard. -->
<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<div
  bind:this={pane}
  class="pane"
  role="log"
  aria-live="off"
  aria-label={label}
  tabindex="0"
  onscroll={({ currentTarget: element }) =>
    (following =
      element.scrollHeight - element.scrollTop - element.clientHeight < END_TOLERANCE_PX)}
>
  {@render children()}
</div>

<style>
  .pane {
    max-height: var(--size-pane);
    padding: var(--space-2) var(--space-3);
    overflow: auto;
    border-radius: var(--radius-small);
    background: var(--color-sunken);
    overscroll-behavior: contain;
  }
</style>
