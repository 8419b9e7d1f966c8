<!-- @component Offer of a sample agent, through which a seller can try bidding. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { operatorReason } from "$lib/state/actions";
  import { market } from "$lib/state/market.svelte";

  type Props = {
    /** Id of this node. */
    me: string;
  };
  const { me }: Props = $props();

  let isStarting = $state(false);

  async function start() {
    isStarting = true;
    // After a success, the bid form replaces this component.
    isStarting = await market.startSampleBidder(me);
  }
</script>

<p class="quiet">
  You are the seller, so others bid from their computers. To try it alone, add a sample bidder and
  bid in its name.
</p>
<Button look="primary" reason={isStarting ? "Starting…" : operatorReason()} onclick={start}>
  Add a sample bidder
</Button>

<style>
  p {
    margin-bottom: var(--space-3);
  }
</style>
