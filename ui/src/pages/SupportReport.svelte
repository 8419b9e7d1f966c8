<!--
  @component
  Bug report: a preview of its contents, and the download. A part of the page Settings.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import { bytes } from "$lib/format/number";
  import { type Report, supportReport } from "$lib/state/report";
  import { takeIntent } from "$lib/state/route.svelte";
  import { saveFile } from "$lib/state/save";

  let isOpen = $state(false);
  let report = $state.raw<Report>();

  const parts = $derived(
    Object.entries(report ?? {}).map(([name, part]) => ({
      name,
      text: JSON.stringify(part, null, 2),
    })),
  );

  async function openReport() {
    isOpen = true;
    report = undefined;
    report = await supportReport();
  }

  $effect(() => {
    if (takeIntent("report")) void openReport();
  });
</script>

<Button onclick={openReport}>Support report…</Button>

{#if isOpen}
  <Modal title="Support report" wide onclose={() => (isOpen = false)}>
    <p>
      Saves a file that you can attach to a bug report. Nothing is sent. The file has your
      computers' names and addresses, and this computer's log. It doesn't include your agents'
      commands, variables, files or messages.
    </p>
    {#each parts as { name, text } (name)}
      <details>
        <summary>{name} <span class="quiet">{bytes(text.length)}</span></summary>
        <pre>{text}</pre>
      </details>
    {:else}
      <p class="quiet" role="status">Collecting…</p>
    {/each}
    {#snippet footer()}
      <Button onclick={() => (isOpen = false)}>Cancel</Button>
      <Button
        look="primary"
        reason={report === undefined ? "Collecting…" : null}
        onclick={() => {
          saveFile("covey-report.json", JSON.stringify(report, null, 2), "application/json");
          isOpen = false;
        }}
      >
        Save report
      </Button>
    {/snippet}
  </Modal>
{/if}

<style>
  p {
    margin-bottom: var(--space-3);
  }

  summary {
    cursor: pointer;
  }

  pre {
    padding: var(--space-2) var(--space-3);
    background: var(--color-sunken);
    font-size: var(--text-small);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
