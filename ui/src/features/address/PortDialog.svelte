<!-- @component Dialog that chooses the port behind the address of a service. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Note from "$design/Note.svelte";
  import SelectField from "$design/SelectField.svelte";
  import { commandLineOf } from "$lib/format/shell";
  import type { ServiceAddressView } from "$lib/ipc/bindings";
  import { virtualAddresses } from "$lib/state/virtualAddresses.svelte";

  import ChangeDialog from "./ChangeDialog.svelte";

  type Props = { service: ServiceAddressView; onclose: () => void };
  const { service, onclose }: Props = $props();

  let port = $state(untrack(() => String(service.port ?? service.ports[0])));

  // The request repeats the state of the switch. Otherwise a service that was closed to the internet
  // by the loss of its port would open again without a warning.
  const { name, ports, is_on_internet: internet } = $derived(service);
</script>

<ChangeDialog
  title="Web port of {name}"
  action="Use this port"
  line="{commandLineOf('domain.service', name)} --port {port} {internet
    ? '--internet'
    : '--no-internet'}"
  onsend={() => virtualAddresses.changeService({ name, internet, port: Number(port) })}
  {onclose}
>
  <SelectField
    label="Port"
    hint="The published port that serves the web page over plain HTTP."
    options={Object.fromEntries(ports.map((number) => [number, { label: String(number) }]))}
    bind:value={port}
  />
  {#if internet}<Note tone="warn">
      Anybody on the internet can reach the port that you choose.
    </Note>{/if}
</ChangeDialog>
