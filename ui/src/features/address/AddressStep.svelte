<!-- @component First step: the IP address of the cluster. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Note from "$design/Note.svelte";
  import type { AddressNetwork, AddressView } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";

  import AddressButtons from "./AddressButtons.svelte";
  import AddressDialog from "./AddressDialog.svelte";
  import Card from "./Card.svelte";
  import { describeAddress, holderReason } from "./status";

  type Props = {
    address: AddressView | undefined;
    networks: readonly AddressNetwork[];
    reason: string | null;
  };
  const { address, networks, reason }: Props = $props();

  let isChoosing = $state(false);

  const obstacle = $derived(holderReason(cluster.nodes));
</script>

<Card title="1. Address">
  {#snippet buttons()}
    {#if address !== undefined}<AddressButtons {address} {networks} {reason} />{/if}
  {/snippet}
  {#if address === undefined}
    <p>
      Give your cluster one IP address for your phones, your TV and your router. If the computer
      that holds the address fails, another computer takes it over.
    </p>
    {#if obstacle !== null}<Note tone="warn">{obstacle}</Note>{/if}
    <div>
      <Button look="primary" reason={reason ?? obstacle} onclick={() => (isChoosing = true)}>
        Choose an address…
      </Button>
    </div>
  {:else}
    {const { tone, text } = $derived(describeAddress(address))}
    <Note {tone}><strong>{address.ip}</strong> {text}</Note>
  {/if}
</Card>
{#if isChoosing}<AddressDialog {networks} onclose={() => (isChoosing = false)} />{/if}
