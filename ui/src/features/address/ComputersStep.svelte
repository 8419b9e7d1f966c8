<!-- @component Second step: the permission of each computer to hold the cluster's address. -->
<script lang="ts">
  import Help from "$design/Help.svelte";
  import type { AddressView } from "$lib/ipc/bindings";

  import Card from "./Card.svelte";
  import Computers from "./Computers.svelte";

  type Props = { address: AddressView | undefined };
  const { address }: Props = $props();
</script>

<Card title="2. Computers">
  {#snippet buttons()}
    <Help about="the permission">
      <p>The cluster's address needs a Linux computer that is an admin and isn't portable.</p>
      <p>
        To take your permission back, run <code>sudo covey-address-helper uninstall</code> on that
        computer. Without a package, the program is in <code>/usr/local/libexec</code>.
      </p>
    </Help>
  {/snippet}
  {#if address === undefined}
    <p class="quiet">Next, you allow the address with one command on each Linux computer.</p>
  {:else}
    {#if address.computers.some(({ command }) => command !== null)}
      <p class="quiet">
        Only root can add an IP address. The command installs a small helper that lets Covey use
        only the addresses in it, with their ports 80 and 443. This list updates by itself.
      </p>
    {/if}
    <Computers {address} />
    {#if address.note !== null && address.computers.length > 1}
      <p class="quiet">
        To take over, a Linux computer must be an admin, and not portable. You can change both under
        Computers in the menu.
      </p>
    {/if}
  {/if}
</Card>
