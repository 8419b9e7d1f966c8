<!-- @component Work in progress: reservations, maps of jobs, workflows, sessions and auctions. -->
<script lang="ts">
  import CalendarClock from "@lucide/svelte/icons/calendar-clock";
  import Gavel from "@lucide/svelte/icons/gavel";
  import MessagesSquare from "@lucide/svelte/icons/messages-square";
  import Play from "@lucide/svelte/icons/play";
  import Workflow from "@lucide/svelte/icons/workflow";

  import Section from "$design/Section.svelte";
  import { count, pluralize } from "$lib/format/number";
  import { reservedTime, targetName } from "$lib/format/reservation";
  import { sessionTitle } from "$lib/format/session";
  import { coarseSpan } from "$lib/format/time";
  import type { MapView, ReservationView, SessionRow } from "$lib/ipc/bindings";
  import { formatRoute } from "$lib/state/address";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { overview } from "$lib/state/overview.svelte";
  import { personName } from "$lib/state/people";
  import { reservations } from "$lib/state/reservations.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  import Entry from "./Entry.svelte";
  import More from "./More.svelte";
  import { rowLimit } from "./picture";

  const MAX_ENTRIES = 4;

  let isOpen = $state(false);
  const entries = $derived([
    ...reservations.current.filter(({ phase }) => phase === "active").map(describeReservation),
    ...overview.maps.map(describeMap),
    ...overview.workflows.map(({ name, state, ended, total, elapsed_ms }) => ({
      icon: Workflow,
      name,
      href: pageHref("jobs"),
      text: state === "undoing" ? "is being undone" : `${ended} of ${pluralize(total, "step")}`,
      aside: `for ${coarseSpan(elapsed_ms)}`,
      progress: ended / total,
    })),
    ...overview.sessions.map((session) => ({
      icon: MessagesSquare,
      name: sessionTitle(session),
      href: formatRoute({ page: "sessions", id: String(session.id) }),
      text: describeSession(session),
      aside: `ends in ${coarseSpan(session.remaining_ms)}`,
      progress: null,
    })),
    ...overview.auctions.map(({ auction, lot, bids, remaining_ms }) => ({
      icon: Gavel,
      name: lot,
      href: formatRoute({ page: "auctions", id: String(auction) }),
      text: `up for auction, with ${bids === 0 ? "no bids" : pluralize(bids, "bid")} so far`,
      aside: `closes in ${coarseSpan(remaining_ms ?? 0)}`,
      progress: null,
    })),
    ...reservations.current.filter(({ phase }) => phase === "booked").map(describeReservation),
  ]);
  const limit = $derived(rowLimit(entries.length, MAX_ENTRIES));

  function describeSession({ id, answered, participants }: SessionRow): string {
    if (cluster.status?.questions?.some(({ session }) => session === id)) {
      return "session that waits for your answer";
    }
    return `session: ${count(answered)} of ${count(participants)} have answered`;
  }

  function describeReservation(view: ReservationView) {
    return {
      icon: CalendarClock,
      name: targetName(view.terms.target, (id) => cluster.nodeName(id)),
      href: pageHref("auctions"),
      text: `reserved for ${personName(view.holder)}`,
      aside: reservedTime(view, now()),
      progress: null,
    };
  }

  function describeMap({ name, total, succeeded, failed, running, remaining_ms }: MapView) {
    const isRunning = Object.values(running).some(Boolean);
    const failures = failed > 0 ? `, ${count(failed)} failed` : "";
    const estimate =
      remaining_ms === undefined ? "running" : `about ${coarseSpan(remaining_ms)} left`;
    return {
      icon: Play,
      name,
      href: pageHref("jobs"),
      text: total > 1 ? `${count(succeeded)} of ${count(total)} done${failures}` : "",
      aside: isRunning ? estimate : "waits for a computer",
      progress: total > 1 ? (succeeded + failed) / total : null,
    };
  }
</script>

{#if entries.length > 0}
  <Section title="Under way" card>
    <ul>
      {#each isOpen ? entries : entries.slice(0, limit) as { progress, ...entry }, i (i)}
        {#if progress === null}
          <Entry {...entry} />
        {:else}
          <Entry {...entry}><progress value={progress} aria-label={entry.name}></progress></Entry>
        {/if}
      {/each}
    </ul>
    <More hidden={entries.length - limit} bind:isOpen />
  </Section>
{/if}

<style>
  ul {
    display: grid;
    gap: var(--space-2);
  }

  progress {
    display: block;
    width: 100%;
    height: var(--space-1);
    overflow: hidden;
    border: none;
    border-radius: var(--radius-round);
    background: var(--color-grid);
    appearance: none;
  }

  progress::-webkit-progress-bar {
    background: none;
  }

  progress::-webkit-progress-value {
    background: var(--color-status-active);
  }

  progress::-moz-progress-bar {
    background: var(--color-status-active);
  }
</style>
