<!-- @component Seven days of reservations, and the allowances that pay for them. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import { LANGUAGE } from "$lib/format/number";
  import { calendarWeek, describeBooking, targetName } from "$lib/format/reservation";
  import { now } from "$lib/state/clock.svelte";
  import { reservations } from "$lib/state/reservations.svelte";

  import Allowances from "./Allowances.svelte";
  import CalendarSlot from "./CalendarSlot.svelte";

  type Props = {
    /** Search text in lower case. */
    text: string;
    nodes: readonly { id: string; name: string }[];
    /** Id of this node. */
    me: string;
    nodeName: (id: string) => string;
    onchoose: (auction: number) => void;
  };
  const { text, nodes, me, nodeName, onchoose }: Props = $props();

  const dayFormat = new Intl.DateTimeFormat(LANGUAGE, {
    weekday: "short",
    day: "numeric",
    month: "short",
  });

  let weeks = $state(0);

  const matching = $derived(
    (reservations.rows ?? []).filter((view) =>
      `${targetName(view.terms.target, nodeName)} ${describeBooking(view, nodeName)}`
        .toLowerCase()
        .includes(text),
    ),
  );
  const days = $derived(calendarWeek(matching, now(), weeks));
</script>

<div class="calendar">
  <Section title="Reservations">
    {#snippet tools()}
      <Button small onclick={() => (weeks -= 1)}>Earlier</Button>
      <Button small onclick={() => (weeks = 0)}>Today</Button>
      <Button small onclick={() => (weeks += 1)}>Later</Button>
    {/snippet}
    {#if reservations.fault !== null}
      <p role="alert">This calendar is not current. {reservations.fault}</p>
    {:else if reservations.rows?.length === 0}
      <p class="quiet">
        Offer the time of a computer or a model, and everyone can bid for it. During that time, only
        the winner starts jobs and uses models there.
      </p>
    {/if}
    <ol aria-label="Days">
      {#each days as day (day.start)}
        <li>
          <h3>{dayFormat.format(day.start)}</h3>
          {#each day.reservations as view (view.reservation)}
            <CalendarSlot {view} {me} {nodeName} {onchoose} />
          {:else}
            <p class="quiet">Free</p>
          {/each}
        </li>
      {/each}
    </ol>
  </Section>
  <Section title="Allowances"><Allowances {nodes} {nodeName} /></Section>
</div>

<style>
  .calendar {
    display: grid;
    align-content: start;
    gap: var(--space-5);
    overflow: auto;
    padding: 0 var(--space-page) var(--space-4);
  }

  ol {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(var(--size-label), 1fr));
    gap: var(--space-2);
    margin: 0;
    padding: 0;
    list-style: none;
  }

  li {
    display: grid;
    align-content: start;
    gap: var(--space-2);
    padding: var(--space-2);
    border-radius: var(--radius-card);
    background: var(--color-sunken);
  }

  h3 {
    font-size: var(--text-small);
    font-weight: var(--weight-medium);
  }
</style>
