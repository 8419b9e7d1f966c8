<!--
  @component
  Discovered computers that are not members, with the action to join. A part of the pages Home and
  Computers.
-->
<script lang="ts">
  import Nearby from "$features/pairing/Nearby.svelte";
  import { adminReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { addNearby, askToJoin } from "$lib/state/commands";
  import { joining } from "$lib/state/joining.svelte";
</script>

<Nearby
  nearby={cluster.nearby}
  now={now()}
  alone={cluster.alone}
  asked={cluster.pairing.own_request?.node}
  asking={cluster.pairing.requests.map(({ node }) => node)}
  reason={adminReason()}
  onadd={addNearby}
  onask={(node, name) => void joining.begin(() => askToJoin(node, name))}
/>
