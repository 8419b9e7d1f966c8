<!-- @component Confinement of a program, with the further folders that it may use. -->
<script lang="ts">
  import X from "@lucide/svelte/icons/x";

  import Button from "$design/Button.svelte";
  import CheckField from "$design/CheckField.svelte";

  import { type ConfinementDraft, confinementFault } from "./confinement";
  import PathField from "./PathField.svelte";

  type Props = {
    draft: ConfinementDraft;
    /** True for a program that every device on the network can reach. */
    isExposed?: boolean;
  };
  let { draft = $bindable(), isExposed = false }: Props = $props();

  const fault = $derived(confinementFault(draft));
</script>

{#if isExposed && !draft.isOn}
  <p class="proposal">
    A security bug in this program could expose all your files to everybody on your network.
    <Button small onclick={() => (draft.isOn = true)}>Block access</Button>
  </p>
{/if}
<CheckField
  label="Block access to my files"
  hint="Runs the program in a sandbox, which needs Linux 6.12 or later."
  bind:checked={draft.isOn}
/>
{#if draft.isOn}
  {#each draft.folders as folder, index (folder)}
    <div class="folder">
      <PathField label="Allowed folder {index + 1}" kind="folder" bind:value={folder.path} />
      <label><input type="checkbox" bind:checked={folder.writes} /> May change it</label>
      <Button
        look="icon"
        aria-label="Remove allowed folder {index + 1}"
        onclick={() => draft.folders.splice(index, 1)}
      >
        <X />
      </Button>
    </div>
  {/each}
  {#if fault}<p class="fault" role="alert">{fault}</p>{/if}
  <div>
    <Button small onclick={() => draft.folders.push({ path: "", writes: false })}>
      Allow a folder
    </Button>
  </div>
{/if}

<style>
  .proposal {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
    padding: var(--space-2) var(--space-3);
    border-left: var(--size-stripe) solid var(--color-status-warn);
    border-radius: var(--radius-small);
    background: var(--color-soft-warn);
    font-size: var(--text-small);
  }

  .folder {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto auto;
    align-items: end;
    gap: var(--space-2);
  }

  .folder label {
    display: flex;
    align-items: center;
    gap: var(--space-1);
    height: var(--size-control);
  }

  .fault {
    color: var(--color-text-bad);
  }
</style>
