<!-- @component Dialog that pairs a device: its name and role, then the QR code. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Copy from "$design/Copy.svelte";
  import Modal from "$design/Modal.svelte";
  import QrImage from "$design/QrImage.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { nameFault } from "$lib/format/id";
  import { commandLineOf } from "$lib/format/shell";
  import { countdown } from "$lib/format/time";
  import type { DeviceLink, DeviceRole } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { https } from "$lib/state/https.svelte";

  import { DEVICE_ROLES } from "./roles";

  type Props = { onclose: () => void };
  const { onclose }: Props = $props();

  let name = $state("phone");
  let person = $state(cluster.self?.person ?? "");
  let role = $state<DeviceRole>("responder");
  let pairing = $state.raw<DeviceLink>();
  let error = $state<string>();
  let busy = $state(false);

  const fault = $derived(nameFault(name));
  const isPaired = $derived(
    https.devices?.ok === true &&
      https.devices.value.some((device) => device.name === name && device.fault === null),
  );

  async function showCode(event: SubmitEvent) {
    event.preventDefault();
    if (busy || fault !== undefined) return;
    busy = true;
    const result = await https.pairDevice(name, role, person.trim());
    busy = false;
    pairing = result.ok ? result.value : undefined;
    error = result.ok ? undefined : result.text;
  }
</script>

<Modal title="Pair a device" {onclose}>
  {#if pairing !== undefined && isPaired}
    <p role="status">{name} is paired. Bookmark the panel there.</p>
  {:else if pairing !== undefined && pairing.expires > now()}
    <div class="stack">
      <QrImage link={pairing.link} what="the link that pairs {name}" />
      <p>
        Scan the code with {name}. It works once, for {countdown(pairing.expires, now())}. If the
        browser warns you, do not go on{pairing.needs_certificate
          ? ": install the certificate of the cluster first"
          : ""}.
      </p>
      <Copy text={pairing.link} what="the link" label="Copy link" />
    </div>
  {:else}
    <form id="pair-device" class="stack" novalidate onsubmit={showCode}>
      {#if pairing !== undefined}<p role="status">The code has expired.</p>{/if}
      <TextField label="Name" {fault} bind:value={name} />
      <TextField
        label="Used by"
        hint="Optional. Others see who answered a question on this device."
        maxlength={40}
        bind:value={person}
      />
      <SelectField label="Role" options={DEVICE_ROLES} bind:value={role} />
      {#if error}<p role="alert">{error}</p>{/if}
      <CommandLine line={commandLineOf("device.pair", fault ? "NAME" : name, role)} />
    </form>
  {/if}
  {#snippet footer()}
    <Button onclick={onclose}>Close</Button>
    {#if pairing === undefined || (!isPaired && pairing.expires <= now())}
      <Button look="primary" type="submit" form="pair-device">Show the code</Button>
    {/if}
  {/snippet}
</Modal>

<style>
  .stack {
    display: grid;
    gap: var(--space-4);
  }

  [role="alert"] {
    color: var(--color-text-bad);
  }
</style>
