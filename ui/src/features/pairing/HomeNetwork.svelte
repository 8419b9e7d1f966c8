<!-- @component Current network of this computer, with the choice whether it is a home. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { NetworkView } from "$lib/ipc/bindings";

  type Props = {
    away: boolean;
    network: NetworkView | undefined;
    onhome: (home: boolean) => unknown;
  };
  const { away, network, onhome }: Props = $props();
</script>

<div class="network">
  <div>
    {#if away}
      <StatusMark label="Away from home" tone="warn" />
    {:else if network?.home}
      <StatusMark label="Home network" tone="ok" />
    {:else if network}
      <StatusMark label="Unknown network" tone="warn" />
    {/if}
    <p class="quiet">{network?.name ?? "No local network"}</p>
  </div>
  {#if network?.home}
    <Button small onclick={() => onhome(false)}>Forget network</Button>
  {:else if network}
    <Confirm
      action="Mark as home"
      sentence="Every device in this network can then open the agents that are shared with the local network, and agents from other computers may run here."
      line="covey node home"
      onconfirm={() => onhome(true)}
    >
      Mark as home…
    </Confirm>
  {/if}
</div>

<style>
  .network {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-2);
    margin-top: var(--space-3);
  }

  p {
    font-size: var(--text-small);
  }
</style>
