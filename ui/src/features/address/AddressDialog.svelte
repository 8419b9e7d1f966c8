<!-- @component Dialog that sets or changes the IP address of the cluster or of a stack. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Note from "$design/Note.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { addressLine } from "$lib/format/shell";
  import type { AddressNetwork, AddressView } from "$lib/ipc/bindings";
  import { virtualAddresses } from "$lib/state/virtualAddresses.svelte";

  import ChangeDialog from "./ChangeDialog.svelte";

  type Props = {
    /** Address to change. */
    present?: AddressView;
    /** Stacks that may get a new address; none for the cluster's. */
    stacks?: readonly string[];
    networks: readonly AddressNetwork[];
    onclose: () => void;
  };
  const { present, stacks = [], networks, onclose }: Props = $props();

  let text = $state(untrack(() => present?.ip ?? ""));
  let stack = $state(untrack(() => present?.stack ?? stacks[0] ?? null));

  const ip = $derived(text.trim());
  const options = untrack(() => Object.fromEntries(stacks.map((name) => [name, { label: name }])));
</script>

<ChangeDialog
  title="Address of {stack ?? 'your cluster'}"
  action="Use this address"
  progress="Checking that it's free…"
  reason={ip === "" ? "Enter an IP address." : null}
  line={addressLine("address.set", stack, ip || "IP")}
  onsend={() => virtualAddresses.setAddress(ip, stack)}
  {onclose}
>
  {#if present === undefined && stack !== null}
    <SelectField label="Stack" {options} bind:value={stack} />
  {/if}
  <p>
    Choose a free address <strong>outside your router's DHCP range</strong>, so that the router
    never gives it to another device. You find the range in the router's settings, under LAN or
    DHCP. If it ends at .199, for example, you can take .250. If it covers all addresses, shorten it
    first.
  </p>
  {#each networks as { subnet, router }, index (index)}
    <p>
      Your network is <code>{subnet}</code>.
      {#if router !== null}
        Your router is at <a href="http://{router}" target="_blank" rel="noopener">{router}</a>.
      {/if}
    </p>
  {:else}
    <Note tone="warn">
      This computer isn't in your home network, so it can't check that the address is free.
    </Note>
  {/each}
  <TextField
    label="IP address"
    hint="Covey checks that no device uses it, which takes a few seconds."
    code
    bind:value={text}
  />
  {#if present !== undefined}
    <Note tone="warn">
      {present.ip} stops working at once. You then need to allow the new address on your computers, and
      to update the DNS records, port forwardings and devices that use the old address.
    </Note>
  {/if}
</ChangeDialog>

<style>
  a {
    text-decoration: underline;
  }
</style>
