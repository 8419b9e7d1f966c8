<!-- @component Subject that is longer than the title of its session, loaded on request. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { bytes } from "$lib/format/number";

  type Props = {
    sizeBytes: number;
    /** Returns the text; undefined after an error, which the caller reports. */
    onload: () => Promise<string | undefined>;
  };
  const { sizeBytes, onload }: Props = $props();

  let text = $state<string>();
</script>

<div>
  {#if text === undefined}
    <Button small onclick={async () => (text = await onload())}>
      Show the whole text ({bytes(sizeBytes)})
    </Button>
  {:else}
    <Button small onclick={() => (text = undefined)}>Hide the text</Button>
    <pre>{text}</pre>
  {/if}
</div>

<style>
  pre {
    margin: var(--space-2) 0 0;
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-small);
    background: var(--color-sunken);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
