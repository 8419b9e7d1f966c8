<!-- @component Popover anchored to a button. Closes on Escape or a click outside. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import { tick } from "svelte";

  type Props = {
    label: string;
    trigger: Snippet<[{ open: () => void; opened: boolean }]>;
    body: Snippet<[{ close: () => void }]>;
  };
  const { label, trigger, body }: Props = $props();

  /** `null` once the action has removed the button, which can precede the `toggle` event. */
  let anchor: HTMLElement | null;
  let sheet = $state<HTMLElement>();
  let opened = $state(false);
  let left = $state(0);
  let top = $state(0);

  /** Gap to the button, and minimum gap to the edge of the window, in pixels. */
  const GAP = 6;

  function open() {
    opened = true;
    void tick().then(show);
  }

  function show() {
    sheet?.showPopover();
    place();
    sheet?.querySelector<HTMLElement>("[data-first], input, select, button")?.focus();
  }

  function place() {
    if (sheet === undefined || anchor === null) return;
    const anchorRect = anchor.getBoundingClientRect();
    const { width, height } = sheet.getBoundingClientRect();
    left = Math.max(GAP, Math.min(anchorRect.right - width, innerWidth - width - GAP));
    const below = anchorRect.bottom + GAP;
    top = below + height > innerHeight - GAP ? Math.max(GAP, anchorRect.top - height - GAP) : below;
  }

  function close() {
    sheet?.hidePopover();
  }

  function ontoggle(event: ToggleEvent) {
    if (event.newState !== "closed") return;
    const hasFocusInside = sheet?.contains(document.activeElement) === true;
    opened = false;
    if (hasFocusInside || document.activeElement === document.body)
      anchor?.querySelector("button")?.focus();
  }
</script>

<span class="anchor" bind:this={anchor}>{@render trigger({ open, opened })}</span>

{#if opened}
  <div
    bind:this={sheet}
    class="sheet"
    popover="auto"
    role="dialog"
    aria-label={label}
    style:left="{left}px"
    style:top="{top}px"
    {ontoggle}
  >
    {@render body({ close })}
  </div>
{/if}

<style>
  .anchor {
    display: inline-flex;
  }

  .sheet {
    position: fixed;
    inset: auto;
    width: max-content;
    max-width: min(var(--size-pop), calc(100vw - var(--space-4)));
    max-height: calc(100dvh - var(--space-4));
    margin: 0;
    padding: var(--space-4);
    overflow: auto;
    border: var(--border-thin) solid var(--color-line-strong);
    border-radius: var(--radius-card);
    background: var(--color-raised);
    color: var(--color-text);
    box-shadow: var(--shadow-raised);
    font-size: var(--text-body);
    text-align: left;
    white-space: normal;
  }
</style>
