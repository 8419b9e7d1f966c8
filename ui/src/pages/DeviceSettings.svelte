<!-- @component Settings for other devices: certificates, addresses with HTTPS, and pairing. -->
<script lang="ts">
  import Note from "$design/Note.svelte";
  import QrCode from "$design/QrCode.svelte";
  import Section from "$design/Section.svelte";
  import ClusterCertificate from "$features/devices/ClusterCertificate.svelte";
  import OwnCertificates from "$features/devices/OwnCertificates.svelte";
  import PairedDevices from "$features/devices/PairedDevices.svelte";
  import NamePerson from "$features/people/NamePerson.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { https } from "$lib/state/https.svelte";
  import { pageHref } from "$lib/state/route.svelte";
  import { virtualAddresses } from "$lib/state/virtualAddresses.svelte";

  const domain = $derived(virtualAddresses.status?.domain?.certificate?.domain);
  const hasDomain = $derived(domain !== undefined);

  $effect(() => https.follow());
  $effect(() => virtualAddresses.follow());

  const devicePeople = $derived(new Map(Object.entries(cluster.self?.device_people ?? {})));
</script>

{#if https.view === undefined}
  <p class="quiet" role="status">Loading…</p>
{:else if !https.view.ok}
  <p class="quiet" role="status">{https.view.text}</p>
{:else}
  {const { authority, certificates, addresses, uncovered } = $derived(https.view.value)}
  <Note tone="idle">
    {#if hasDomain}
      Names under {domain} don't need the certificate of the cluster. Check their certificate and port
      443 under
    {:else}
      If you own a domain, you can have HTTPS without installing anything on your devices. See
    {/if}
    <a href={pageHref("settings", { tab: "address" })}>Address and domain</a>.
  </Note>
  <Section title="Certificate of the cluster" card>
    <ClusterCertificate {authority} {hasDomain} />
  </Section>
  <Section title="Panel on other devices" card>
    {#if https.devices?.ok}
      <PairedDevices devices={https.devices.value} hasHttps={authority !== null || hasDomain}>
        {#snippet person(device)}<NamePerson
            at={{ device }}
            used={device}
            person={devicePeople.get(device)}
          />{/snippet}
      </PairedDevices>
    {:else}
      <p class="quiet" role="status">{https.devices?.text}</p>
    {/if}
  </Section>
  {#if addresses.length > 0 || uncovered.length > 0}
    <Section title="Agents with HTTPS" card>
      <ul aria-label="Addresses with HTTPS">
        {#each addresses as address (address)}
          <li>
            {#if address.includes("*")}
              {address}
            {:else}
              <a href={address} target="_blank" rel="noopener">{address}</a>
              <QrCode link={address} what={address} hint="Scan it with a device in your network." />
            {/if}
          </li>
        {/each}
      </ul>
      {#if uncovered.length > 0}
        <p class="quiet">No certificate on this computer covers {uncovered.join(", ")}.</p>
      {/if}
    </Section>
  {/if}
  <Section title="Your own certificates" card><OwnCertificates {certificates} /></Section>
{/if}

<style>
  li {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    overflow-wrap: anywhere;
  }
</style>
