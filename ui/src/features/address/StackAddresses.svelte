<!-- @component Stacks that have their own IP address; nothing in a cluster without stacks. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Note from "$design/Note.svelte";
  import { isSingleStack } from "$lib/format/agent";
  import type { AddressNetwork, AddressView } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";

  import AddressButtons from "./AddressButtons.svelte";
  import AddressDialog from "./AddressDialog.svelte";
  import Card from "./Card.svelte";
  import Computers from "./Computers.svelte";
  import { describeAddress, linuxReason } from "./status";

  type Props = {
    addresses: readonly AddressView[];
    networks: readonly AddressNetwork[];
    reason: string | null;
  };
  const { addresses, networks, reason }: Props = $props();

  let isAdding = $state(false);

  const stackAddresses = $derived(addresses.filter(({ stack }) => stack !== null));
  const otherStacks = $derived(
    cluster.agents
      .filter(isSingleStack)
      .map(({ id }) => id)
      .filter((name) => !addresses.some(({ stack }) => stack === name)),
  );
</script>

{#each stackAddresses as address (address.stack)}
  {const { tone, text } = $derived(describeAddress(address))}
  <Card title="Address of {address.stack}">
    {#snippet buttons()}<AddressButtons {address} {networks} {reason} />{/snippet}
    <Note {tone}><strong>{address.ip}</strong> {text}</Note>
    <Computers {address} />
  </Card>
{/each}
{#if otherStacks.length > 0}
  <Card title="An address for one stack">
    {#snippet buttons()}
      <Button small reason={reason ?? linuxReason(cluster.nodes)} onclick={() => (isAdding = true)}>
        Add…
      </Button>
    {/snippet}
    <p class="quiet">
      Give a stack its own IP address if it needs UDP or its clients' real addresses, as Pi-hole or
      your own reverse proxy does. The address moves with the stack, and doesn't need the steps
      above.
    </p>
  </Card>
{/if}
{#if isAdding}
  <AddressDialog stacks={otherStacks} {networks} onclose={() => (isAdding = false)} />
{/if}
