<!-- @component Frame around the window while a file is dragged over it. -->
<script lang="ts">
  import FileDown from "@lucide/svelte/icons/file-down";

  /** A browser repeats `dragover` at least every 550 ms, and does not always report the end. */
  const LINGER_MS = 600;

  let hint: HTMLElement;
  let hasForm = $state(false);
  let timer: ReturnType<typeof setTimeout> | undefined;

  function show({ dataTransfer }: DragEvent) {
    if (!dataTransfer?.types.includes("Files")) return;
    hasForm = document.querySelector("dialog[open] form") !== null;
    hint.togglePopover(true);
    clearTimeout(timer);
    timer = setTimeout(hide, LINGER_MS);
  }

  function hide() {
    hint.togglePopover(false);
  }
</script>

<svelte:window ondragover={show} ondrop={hide} />

<!-- A popover lies above an open dialog. -->
<div bind:this={hint} class="frame" popover="manual">
  <p>
    <FileDown aria-hidden="true" />
    <strong>Drop to add</strong>
    {#if !hasForm}
      <span class="quiet">
        A script, a folder, a compose file, a Procfile, an MCP file or a workflow. Nothing starts
        before you agree.
      </span>
    {/if}
  </p>
</div>

<style>
  .frame {
    inset: var(--space-3);
    width: auto;
    height: auto;
    padding: var(--space-4);
    border: var(--border-focus) dashed var(--color-accent);
    border-radius: var(--radius-card);
    background: color-mix(in oklab, var(--color-accent) 12%, transparent);
    color: var(--color-text);
    pointer-events: none;
  }

  .frame:popover-open {
    display: grid;
    place-items: center;
  }

  p {
    display: grid;
    justify-items: center;
    gap: var(--space-2);
    max-width: var(--size-dialog);
    padding: var(--space-6) var(--space-8);
    border-radius: var(--radius-card);
    background: var(--color-surface);
    box-shadow: var(--shadow-raised);
    text-align: center;
  }

  p :global(svg) {
    color: var(--color-accent);
  }

  strong {
    font-size: var(--text-lead);
  }
</style>
