<!-- @component Address of an agent for other devices, and the people who can open it. -->
<script lang="ts">
  import Copy from "$design/Copy.svelte";
  import QrCode from "$design/QrCode.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { AgentAddress as Address } from "$lib/format/agent";
  import { virtualAddresses } from "$lib/state/virtualAddresses.svelte";

  import AgentAddress from "./AgentAddress.svelte";

  type Props = { name: string; address: Address };
  const { name, address }: Props = $props();

  const isUnderDomain = $derived(address.url.startsWith("https:"));
  const service = $derived(virtualAddresses.status?.services.find((view) => view.name === name));

  $effect(() => (isUnderDomain ? virtualAddresses.follow() : undefined));
</script>

<AgentAddress {address} />
<Copy text={address.url} what="the address for phones" />
{#if address.url.includes("://")}
  <QrCode
    link={address.url}
    what="the address for phones"
    hint="Scan it with a phone in the same network."
  />
{/if}
{#if isUnderDomain && service?.is_on_internet}
  <StatusMark tone="active" label="Open to the internet" />
{:else}
  <span class="quiet">Everybody on your network can open it.</span>
{/if}
