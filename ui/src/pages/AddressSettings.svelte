<!-- @component Guided set-up of the cluster's address and domain, and the address of each service. -->
<script lang="ts">
  import Note from "$design/Note.svelte";
  import AddressStep from "$features/address/AddressStep.svelte";
  import ComputersStep from "$features/address/ComputersStep.svelte";
  import DomainStep from "$features/address/DomainStep.svelte";
  import RecordStep from "$features/address/RecordStep.svelte";
  import Services from "$features/address/Services.svelte";
  import StackAddresses from "$features/address/StackAddresses.svelte";
  import { adminAdvice } from "$features/address/status";
  import { adminReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { deviceReason } from "$lib/state/deviceRole.svelte";
  import { virtualAddresses } from "$lib/state/virtualAddresses.svelte";

  const { status, fault } = $derived(virtualAddresses);
  const address = $derived(status?.addresses.find(({ stack }) => stack === null));
  const reason = $derived(
    cluster.status?.role === "admin"
      ? (deviceReason() ?? adminReason())
      : adminAdvice(cluster.nodes),
  );

  $effect(() => virtualAddresses.follow());
</script>

{#if status === undefined}
  <p class="quiet" role="status">{fault ?? "Loading…"}</p>
{:else}
  {const { addresses, domain, networks, services } = $derived(status)}
  {#if fault !== undefined}<Note tone="warn">This page may be out of date. {fault}</Note>{/if}
  {#if reason !== null}<Note tone="idle">{reason}</Note>{/if}

  <AddressStep {address} {networks} {reason} />
  <ComputersStep {address} />
  <DomainStep {domain} {address} {reason} />
  <RecordStep domain={domain?.name} ip={address?.ip} />
  {#if addresses.length > 0}<Services {services} {domain} ip={address?.ip} {reason} />{/if}
  <StackAddresses {addresses} {networks} {reason} />
{/if}
