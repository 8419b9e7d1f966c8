<!-- @component Devices that may open the panel of this computer, with pairing and revocation. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Note from "$design/Note.svelte";
  import { commandLineOf } from "$lib/format/shell";
  import { formatDateTime } from "$lib/format/time";
  import type { DeviceView } from "$lib/ipc/bindings";
  import { deviceReason } from "$lib/state/deviceRole.svelte";
  import { https } from "$lib/state/https.svelte";

  import PairDevice from "./PairDevice.svelte";
  import { DEVICE_ROLES } from "./roles";

  type Props = {
    devices: readonly DeviceView[];
    hasHttps: boolean;
    /** Shows who uses the device with this name. */
    person: Snippet<[string]>;
  };
  const { devices, hasHttps, person }: Props = $props();

  let isPairing = $state(false);

  const reason = $derived(deviceReason());
</script>

<p class="quiet">
  Pair a phone or tablet to open this panel from your network. Devices that aren't paired can't open
  it.
</p>
{#if devices.length > 0}
  <ul aria-label="Paired devices">
    {#each devices as { name, role, paired, url, fault } (`${name} ${url} ${paired}`)}
      <li>
        <strong title="Paired {formatDateTime(paired)}">{name}</strong>
        <span class="quiet clip">{url}</span>
        <span class="quiet" title={DEVICE_ROLES[role].hint}>{DEVICE_ROLES[role].label}</span>
        {@render person(name)}
        <Confirm
          action="Revoke {name}"
          sentence="The device immediately loses access to the panel, on every computer that is reachable."
          {reason}
          line={commandLineOf("device.revoke", name)}
          onconfirm={() => https.revokeDevice(name)}
        >
          Revoke…
        </Confirm>
        {#if fault !== null}<div><Note tone="warn">Pair it again: {fault}.</Note></div>{/if}
      </li>
    {/each}
  </ul>
{/if}
<Button
  reason={reason ?? (hasHttps ? null : "Add your domain or turn on HTTPS first.")}
  onclick={() => (isPairing = true)}
>
  Pair a device…
</Button>
{#if isPairing}<PairDevice onclose={() => (isPairing = false)} />{/if}

<style>
  ul {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-2);
    margin-bottom: var(--space-3);
  }

  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
  }

  div {
    flex-basis: 100%;
  }

  strong {
    flex: auto;
    font-weight: var(--weight-medium);
    overflow-wrap: anywhere;
  }

  p {
    margin-bottom: var(--space-3);
  }
</style>
