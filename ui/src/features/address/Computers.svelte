<!-- @component Computers that hold an address or could, with the commands that remain to be run. -->
<script lang="ts">
  import Copy from "$design/Copy.svelte";
  import Note from "$design/Note.svelte";
  import type { AddressView } from "$lib/ipc/bindings";

  import { describeComputer } from "./status";

  type Props = { address: AddressView };
  const { address }: Props = $props();
</script>

<ul aria-label="Computers for {address.ip}" aria-live="polite">
  {#each address.computers as computer (computer.node)}
    {const { tone, text } = $derived(describeComputer(computer, address))}
    <li>
      <Note {tone}><strong>{computer.name}</strong> {text}</Note>
      {#if computer.command !== null}
        <div>
          <code>{computer.command}</code>
          <Copy text={computer.command} what="the command for {computer.name}" label="Copy" />
        </div>
      {/if}
    </li>
  {/each}
</ul>
{#if address.note !== null}
  <Note tone={address.computers.length > 1 ? "warn" : "idle"}>{address.note}</Note>
{/if}

<style>
  ul {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-2);
  }

  div {
    display: grid;
    grid-template-columns: minmax(0, 1fr) max-content;
    align-items: center;
    gap: var(--space-2);
    margin: var(--space-1) 0 0 var(--space-4);
    padding: var(--space-1) var(--space-1) var(--space-1) var(--space-3);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
    overflow-wrap: anywhere;
  }
</style>
