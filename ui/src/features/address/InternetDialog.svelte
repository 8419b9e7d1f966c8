<!-- @component Confirmation before a service admits visitors from the internet. -->
<script lang="ts">
  import Note from "$design/Note.svelte";
  import { addressFromUrl } from "$lib/format/agent";
  import { commandLineOf } from "$lib/format/shell";
  import type { ServiceAddressView } from "$lib/ipc/bindings";
  import { virtualAddresses } from "$lib/state/virtualAddresses.svelte";

  import ChangeDialog from "./ChangeDialog.svelte";

  type Props = { service: ServiceAddressView; ip: string | undefined; onclose: () => void };
  const { service, ip, onclose }: Props = $props();

  const { name, url } = $derived(service);
</script>

<ChangeDialog
  title="Open {name} to the internet?"
  action="Open to the internet"
  line="{commandLineOf('domain.service', name)} --internet"
  onsend={() => virtualAddresses.changeService({ name, internet: true })}
  {onclose}
>
  <Note tone="warn">
    Anybody can then reach {name}, and <strong>Covey asks for no password</strong>. Go on only if {name}
    has its own login, or is meant to be public.
  </Note>
  <p>
    In your router, forward TCP port 443 to {ip ?? "the cluster's address"}. At your DNS provider,
    point
    {addressFromUrl(url).host} to your home's public IP address.
  </p>
  <p class="quiet">This doesn't open any other service, and never this panel.</p>
</ChangeDialog>
