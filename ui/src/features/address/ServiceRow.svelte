<!-- @component Address of one service, with its web port and its switch for the internet. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Copy from "$design/Copy.svelte";
  import Toggle from "$design/Toggle.svelte";
  import type { ServiceAddressView } from "$lib/ipc/bindings";
  import { agentHref } from "$lib/state/route.svelte";
  import { virtualAddresses } from "$lib/state/virtualAddresses.svelte";

  import InternetDialog from "./InternetDialog.svelte";
  import PortDialog from "./PortDialog.svelte";

  type Props = { service: ServiceAddressView; ip: string | undefined; reason: string | null };
  const { service, ip, reason }: Props = $props();

  let dialog = $state<"internet" | "port">();

  const { name, url, port, ports, is_on_internet, note } = $derived(service);
  const hasPortChoice = $derived(ports.some((number) => number !== port || note !== null));
  // Only names under the domain use HTTPS. A service can always be closed.
  const hasSwitch = $derived(reason === null && (is_on_internet || url.startsWith("https:")));

  const close = () => (dialog = undefined);

  function switchInternet(isOn: boolean) {
    if (isOn) dialog = "internet";
    else void virtualAddresses.closeToInternet(name);
  }
</script>

<li aria-label={name}>
  <a class="name clip" href={agentHref(name)}>{name}</a>
  <span class="url">
    {#if url.includes("://")}
      <a href={url} target="_blank" rel="noopener">{url}</a>
    {:else}
      {url || "No address"}
    {/if}
    {#if url !== ""}<Copy text={url} what="the address of {name}" />{/if}
  </span>
  {#if hasPortChoice}
    <Button small {reason} onclick={() => (dialog = "port")}>
      {port === null ? "Choose a port…" : `Port ${port}…`}
    </Button>
  {/if}
  {#if hasSwitch}
    <Toggle label="Internet" on={is_on_internet} onchange={switchInternet} />
  {:else if is_on_internet}
    <span>Open to the internet</span>
  {/if}
  {#if note !== null}<p class="quiet">{note}</p>{/if}

  {#if dialog === "internet"}
    <InternetDialog {service} {ip} onclose={close} />
  {:else if dialog === "port"}
    <PortDialog {service} onclose={close} />
  {/if}
</li>

<style>
  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-3);
    padding-block: var(--space-2);
    border-top: var(--border-thin) solid var(--color-line);
  }

  .name {
    width: var(--size-label);
    color: var(--color-text);
    font-weight: var(--weight-medium);
  }

  .url {
    display: flex;
    flex: auto;
    align-items: center;
    gap: var(--space-1);
    overflow-wrap: anywhere;
  }

  p {
    flex-basis: 100%;
  }
</style>
