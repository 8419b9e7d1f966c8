<!-- @component One reservation in the calendar, with the ways to bid for it or to end it. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import {
    describeBooking,
    RESERVATION_PHASES,
    slotTimes,
    targetName,
  } from "$lib/format/reservation";
  import { commandLineOf } from "$lib/format/shell";
  import type { ReservationView } from "$lib/ipc/bindings";
  import { operatorReason, workerReason } from "$lib/state/actions";
  import { reservations } from "$lib/state/reservations.svelte";

  type Props = {
    view: ReservationView;
    /** Id of this node. */
    me: string;
    nodeName: (id: string) => string;
    onchoose: (auction: number) => void;
  };
  const { view, me, nodeName, onchoose }: Props = $props();

  const target = $derived(targetName(view.terms.target, nodeName));
  const isCurrent = $derived(view.phase === "booked" || view.phase === "active");
</script>

<article aria-label="{target}, {slotTimes(view.terms)}">
  <strong>{target}</strong>
  <span>{slotTimes(view.terms)}</span>
  <StatusMark {...RESERVATION_PHASES[view.phase]} />
  {#if view.holder !== null}<span class="quiet">{describeBooking(view, nodeName)}</span>{/if}
  {#if view.phase === "offered"}
    <Button
      small
      onclick={() => {
        onchoose(view.reservation);
      }}>Bid…</Button
    >
  {:else if isCurrent && view.holder === `owner/${me}`}
    <Confirm
      action="Give up reservation"
      sentence="Everyone can use {target} in that time. You still pay for the rest of it."
      keep="Keep reservation"
      reason={workerReason()}
      line={commandLineOf("reservation.release", view.reservation)}
      onconfirm={() => reservations.giveUp(view.reservation)}>Give up…</Confirm
    >
  {:else if isCurrent && operatorReason() === null}
    <Confirm
      action="Cancel reservation"
      sentence="Everyone can use {target} in that time. The rest of it is refunded."
      keep="Keep reservation"
      line={commandLineOf("reservation.cancel", view.reservation)}
      onconfirm={() => reservations.cancel(view.reservation)}>Cancel…</Confirm
    >
  {/if}
</article>

<style>
  article {
    display: grid;
    justify-items: start;
    gap: var(--space-1);
    padding: var(--space-2);
    border-radius: var(--radius-control);
    background: var(--color-surface);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
</style>
