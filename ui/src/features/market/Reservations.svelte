<!-- @component Who holds what until when, with the ways to bid for it or to give it up. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import { formatCredits } from "$lib/format/market";
  import { YOU } from "$lib/format/people";
  import { releaseEffect, reservedTime, targetName } from "$lib/format/reservation";
  import { commandLineOf } from "$lib/format/shell";
  import type { ReservationView } from "$lib/ipc/bindings";
  import { workerReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { deviceReason } from "$lib/state/deviceRole.svelte";
  import { personName } from "$lib/state/people";
  import { reservations } from "$lib/state/reservations.svelte";
  import { go } from "$lib/state/route.svelte";

  type Props = { views: readonly ReservationView[] };
  const { views }: Props = $props();

  const nodeName = (id: string) => cluster.nodeName(id);

  function holderText(holder: string): string {
    const person = personName(holder);
    if (person !== YOU) return `reserved for ${person}`;

    // A reservation works only from the computer on which it was made.
    return holder === cluster.status?.node ? "yours" : `reserved for you at ${nodeName(holder)}`;
  }
</script>

<ul aria-label="Reservations">
  {#each views as view (view.reservation)}
    {const isOwn = $derived(view.holder === cluster.status?.node)}
    <li>
      <p>
        <strong>{targetName(view.terms.target, nodeName)}</strong>
        is {holderText(view.holder)}
        {reservedTime(view, now())}
        {#if view.price !== null}
          <span class="quiet">· won for {formatCredits(view.price)}</span>
        {:else if view.contests.length > 0}
          <span class="quiet">· an auction is open</span>
        {/if}
      </p>
      {#each view.contests as auction (auction)}
        <Button small onclick={() => go({ page: "auctions", id: String(auction) })}>Bid…</Button>
      {/each}
      {#if isOwn || !cluster.nodeById.has(view.holder)}
        <Confirm
          action="Give up reservation"
          sentence={releaseEffect(view)}
          keep="Keep reservation"
          reason={workerReason() ?? deviceReason()}
          line={commandLineOf("reservation.release", view.reservation)}
          onconfirm={() => reservations.giveUp(view.reservation)}
        >
          Give up…
        </Confirm>
      {/if}
    </li>
  {/each}
</ul>

<style>
  ul {
    display: grid;
    gap: var(--space-3);
  }

  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
  }

  p {
    flex: 1 1 auto;
    overflow-wrap: anywhere;
  }
</style>
