<!-- @component Best address of each service that is open to the home network. -->
<script lang="ts">
  import type { DomainView, ServiceAddressView } from "$lib/ipc/bindings";
  import { pageHref } from "$lib/state/route.svelte";

  import Card from "./Card.svelte";
  import ServiceRow from "./ServiceRow.svelte";

  type Props = {
    services: readonly ServiceAddressView[];
    domain: DomainView | null;
    /** Address of the cluster. */
    ip: string | undefined;
    reason: string | null;
  };
  const { services, domain, ip, reason }: Props = $props();
</script>

<Card title="Services">
  {#snippet buttons()}
    {#if domain?.certificate && ip !== undefined}
      <a href={pageHref("settings", { tab: "devices" })}>Open this panel on your phone</a>
    {/if}
  {/snippet}
  {#if services.length > 0}
    <ul>
      {#each services as service (service.name)}<ServiceRow {service} {ip} {reason} />{/each}
    </ul>
  {:else}
    <p class="quiet">Services appear here once they are open to your network.</p>
  {/if}
  {#if domain === null && services.some(({ url }) => url.includes(".local:"))}
    <p class="quiet">
      Without a domain, only services with a fixed port use the cluster's address.
    </p>
  {/if}
</Card>
