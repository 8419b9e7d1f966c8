<!-- @component Rarely used actions of an agent, in a menu. -->
<script lang="ts">
  import Ellipsis from "@lucide/svelte/icons/ellipsis";

  import Button from "$design/Button.svelte";
  import DangerDialog from "$design/DangerDialog.svelte";
  import Popover from "$design/Popover.svelte";

  type Props = {
    name: string;
    /** Reason why this node may not change agents. */
    reason: string | null;
    isStack: boolean;
    /** Without it, the menu offers no duplicate. */
    onduplicate: (() => unknown) | undefined;
    onremove: () => unknown;
  };
  const { name, reason, isStack, onduplicate, onremove }: Props = $props();

  let removing = $state(false);
</script>

<Popover label="More actions">
  {#snippet trigger({ open, opened })}
    <Button
      look="icon"
      small
      aria-label="More actions"
      aria-haspopup="dialog"
      aria-expanded={opened}
      onclick={open}
    >
      <Ellipsis />
    </Button>
  {/snippet}
  {#snippet body({ close })}
    <div>
      {#if onduplicate}
        <Button
          {reason}
          onclick={() => {
            close();
            onduplicate();
          }}
        >
          Duplicate
        </Button>
      {/if}
      <Button
        look="danger"
        {reason}
        onclick={() => {
          close();
          removing = true;
        }}
      >
        Remove…
      </Button>
    </div>
  {/snippet}
</Popover>

{#if removing}
  <DangerDialog
    action="Remove {name}"
    {name}
    effects={[
      `Stops ${name}.`,
      isStack
        ? "Your folders and adopted volumes stay, but may be out of date. To continue under Docker Compose, release it instead."
        : "Deletes its settings. Its saved state and its snapshots stay until you discard them.",
      "Its events are kept.",
    ]}
    onconfirm={onremove}
    onclose={() => (removing = false)}
  />
{/if}

<style>
  div {
    display: grid;
    gap: var(--space-1);
  }
</style>
