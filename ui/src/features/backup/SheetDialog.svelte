<!-- @component Recovery sheet, to print or to save. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Copy from "$design/Copy.svelte";
  import Modal from "$design/Modal.svelte";
  import type { RecoverySheet } from "$lib/ipc/bindings";
  import { saveFile } from "$lib/state/save";

  import Notes from "./Notes.svelte";
  import { sheetText } from "./sheet";
  import SheetPaper from "./SheetPaper.svelte";

  type Props = { sheet: RecoverySheet; onclose: () => void };
  const { sheet, onclose }: Props = $props();

  const text = $derived(sheetText(sheet));

  /** Moves the copy for the printer out of the panel, whose scrolling boxes would clip it. */
  function moveToBody(element: HTMLElement) {
    document.body.append(element);
    return () => element.remove();
  }
</script>

<Modal title="Recovery sheet" wide {onclose}>
  <div class="parts">
    <p class="urgent">
      Print this sheet now, or put it in a password manager. A file on this computer won't help if
      the computer is lost.
    </p>
    <Notes tone="warn" notes={sheet.warnings} />
    <SheetPaper {sheet} />
    <div class="printout" {@attach moveToBody}><SheetPaper {sheet} /></div>
  </div>
  {#snippet footer()}
    <span class="copy"><Copy {text} what="the sheet" label="Copy" /></span>
    <Button onclick={() => saveFile("covey-recovery-sheet.txt", text, "text/plain")}>
      Save as a file
    </Button>
    <Button look="primary" onclick={() => print()}>Print</Button>
    <Button onclick={onclose}>Done</Button>
  {/snippet}
</Modal>

<style>
  .parts {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  .urgent {
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-control);
    background: var(--color-soft-warn);
    font-weight: var(--weight-medium);
  }

  .copy {
    margin-right: auto;
  }

  .printout {
    display: none;
  }

  @media print {
    .printout {
      display: block;
      padding: var(--space-6);
    }

    :global(html:root:has(.printout)),
    :global(body:has(.printout)) {
      height: auto;
      overflow: visible;
      background: none;
      color-scheme: light;
    }

    :global(body:has(.printout) > .root) {
      display: none;
    }
  }
</style>
