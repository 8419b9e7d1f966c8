<!-- @component Modal dialog. Traps the focus, and restores it on close. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import X from "@lucide/svelte/icons/x";

  import Button from "./Button.svelte";

  type Props = {
    title: string;
    wide?: boolean;
    onclose: () => void;
    children: Snippet;
    footer?: Snippet;
  };
  const { title, wide = false, onclose, children, footer }: Props = $props();

  let dialog: HTMLDialogElement;
  let closeButton = $state<HTMLButtonElement>();
  let hasTyped = false;
  const id = $props.id();

  /** Fields whose content would be lost on close. */
  const TEXT_FIELD_SELECTOR =
    "form :is(input:not([type=radio], [type=checkbox], [type=search]), textarea, [data-editor])";

  $effect(() => {
    const opener = document.activeElement;
    dialog.showModal();
    // Focuses the first control of the body rather than the close button.
    dialog.querySelector<HTMLElement>(".body :is(input:checked, input, textarea)")?.focus();
    return () => {
      dialog.close();
      if (opener instanceof HTMLElement && opener.isConnected) opener.focus();
    };
  });

  function oninput({ target }: Event) {
    hasTyped ||= target instanceof Element && target.matches(TEXT_FIELD_SELECTOR);
  }

  /**
   * After input, the first Escape only focuses the close button, so that no input is lost by
   * accident.
   */
  function onkeydown(event: KeyboardEvent) {
    if (event.key !== "Escape" || !hasTyped || document.activeElement === closeButton) return;
    if (event.isComposing || dialog.querySelector(":popover-open") !== null) return;
    event.preventDefault();
    closeButton?.focus();
  }
</script>

<dialog
  bind:this={dialog}
  class={{ wide }}
  aria-labelledby={id}
  {oninput}
  {onkeydown}
  oncancel={(event) => {
    event.preventDefault();
    onclose();
  }}
>
  <header>
    <h2 {id}>{title}</h2>
    <Button look="icon" small aria-label="Close" onclick={onclose} bind:element={closeButton}>
      <X />
    </Button>
  </header>
  <!-- A region that scrolls must be reachable by keyboard. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div class="body" tabindex="0" role="group" aria-labelledby={id}>{@render children()}</div>
  {#if footer}
    <footer>{@render footer()}</footer>
  {/if}
</dialog>

<style>
  dialog {
    display: flex;
    flex-direction: column;
    width: min(var(--size-dialog), calc(100vw - var(--space-4)));
    max-width: none;
    max-height: min(calc(100dvh - var(--space-6)), 92dvh);
    margin: auto;
    padding: 0;
    border: var(--border-thin) solid var(--color-line-strong);
    border-radius: var(--radius-card);
    background: var(--color-surface);
    color: var(--color-text);
    box-shadow: var(--shadow-raised);
  }

  .wide {
    width: min(var(--size-dialog-wide), calc(100vw - var(--space-4)));
  }

  dialog::backdrop {
    background: var(--color-shade);
  }

  header {
    display: flex;
    align-items: center;
    justify-content: space-between;
    padding: var(--space-3) var(--space-3) var(--space-3) var(--space-5);
    border-bottom: var(--border-thin) solid var(--color-line);
  }

  h2 {
    font-size: var(--text-lead);
    line-height: var(--line-lead);
  }

  .body {
    /* With a basis of zero, WebKit gives the body no height. */
    flex: 1 1 auto;
    min-height: 0;
    padding: var(--space-4) var(--space-5) var(--space-5);
    overflow: auto;
  }

  .body:focus-visible {
    outline-offset: calc(-1 * var(--border-focus));
  }

  footer {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: flex-end;
    gap: var(--space-2);
    padding: var(--space-3) var(--space-5);
    border-top: var(--border-thin) solid var(--color-line);
  }
</style>
