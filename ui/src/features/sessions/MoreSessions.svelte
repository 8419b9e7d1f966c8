<!-- @component Less common uses of the page Sessions: the other protocols, ratings, and exported files. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Popover from "$design/Popover.svelte";
  import { protocolLabel } from "$lib/format/session";
  import type { ProtocolView } from "$lib/ipc/bindings";

  type Props = {
    protocols: readonly ProtocolView[];
    /** Reason why this computer may not start a session. */
    reason: string | null;
    onstart: (protocol: string) => void;
    onratings: () => void;
    onfile: (file: File) => unknown;
  };
  const { protocols, reason, onstart, onratings, onfile }: Props = $props();

  let picker = $state<HTMLInputElement>();
</script>

<input
  bind:this={picker}
  type="file"
  accept="application/json"
  hidden
  onchange={({ currentTarget }) => {
    const file = currentTarget.files?.[0];
    if (file) onfile(file);
    currentTarget.value = "";
  }}
/>
<Popover label="Other kinds of sessions">
  {#snippet trigger({ open, opened })}
    <Button aria-haspopup="dialog" aria-expanded={opened} onclick={open}>Other kinds…</Button>
  {/snippet}
  {#snippet body({ close })}
    {const choose = $derived((action: () => void) => {
      close();
      action();
    })}
    <div class="entries">
      {#each protocols as { name } (name)}
        <Button look="ghost" {reason} onclick={() => choose(() => onstart(name))}>
          {protocolLabel(name)}…
        </Button>
      {/each}
    </div>
    <div class="entries">
      <Button look="ghost" onclick={() => choose(onratings)}>Ratings of participants</Button>
      <Button look="ghost" onclick={() => choose(() => picker?.click())}>Open file…</Button>
    </div>
  {/snippet}
</Popover>

<style>
  .entries {
    display: grid;
    justify-items: start;
  }

  .entries + .entries {
    padding-top: var(--space-2);
    border-top: var(--border-thin) solid var(--color-line);
  }
</style>
