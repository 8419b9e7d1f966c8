<!--
  @component
  Lists the data that a rejected command would lose, and lets the user force the command.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import type { ForcePrompt } from "$lib/state/force.svelte";

  type Props = { forcing: ForcePrompt };
  const { forcing }: Props = $props();
</script>

<Modal title="{forcing.title}: data is at risk" onclose={() => forcing.answer(false)}>
  <ul>
    {#each forcing.risks as risk (risk)}<li>{risk}.</li>{/each}
  </ul>
  <p>Nothing was changed. If you continue, this data may be lost or out of reach.</p>
  {#snippet footer()}
    <Button look="danger" onclick={() => forcing.answer(true)}>Go on anyway</Button>
    <Button look="primary" onclick={() => forcing.answer(false)}>Cancel</Button>
  {/snippet}
</Modal>

<style>
  ul {
    display: grid;
    gap: var(--space-1);
    margin-bottom: var(--space-3);
    padding-left: var(--space-4);
    list-style: disc;
    overflow-wrap: anywhere;
  }
</style>
