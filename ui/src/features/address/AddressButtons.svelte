<!-- @component Buttons that change and remove an address. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import { addressLine } from "$lib/format/shell";
  import type { AddressNetwork, AddressView } from "$lib/ipc/bindings";
  import { virtualAddresses } from "$lib/state/virtualAddresses.svelte";

  import AddressDialog from "./AddressDialog.svelte";

  type Props = { address: AddressView; networks: readonly AddressNetwork[]; reason: string | null };
  const { address, networks, reason }: Props = $props();

  let isChanging = $state(false);

  const { ip, stack } = $derived(address);
</script>

<Button small {reason} onclick={() => (isChanging = true)}>Change…</Button>
<Confirm
  action="Remove the address"
  sentence="Devices can no longer reach {stack ??
    'your services'} at {ip}, or under any name that points to it. Nothing is stopped."
  {reason}
  line={addressLine("address.remove", stack)}
  onconfirm={() => virtualAddresses.removeAddress(stack)}
>
  Remove…
</Confirm>
{#if isChanging}
  <AddressDialog present={address} {networks} onclose={() => (isChanging = false)} />
{/if}
