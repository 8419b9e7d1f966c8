<!-- @component Schedules in the order of their next run, with their last runs. -->
<script lang="ts">
  import CalendarClock from "@lucide/svelte/icons/calendar-clock";
  import type { Snippet } from "svelte";

  import { describeCron } from "$lib/format/schedule";
  import { coarseSpan } from "$lib/format/time";
  import type { ScheduledRun } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";
  import { overview } from "$lib/state/overview.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  import Entry from "./Entry.svelte";
  import More from "./More.svelte";
  import { rowLimit } from "./picture";

  type Props = { marks: Snippet<[ScheduledRun[]]> };
  const { marks }: Props = $props();

  const MAX_ENTRIES = 3;

  let isOpen = $state(false);
  const schedules = $derived(
    overview.schedules?.toSorted(
      (a, b) => (a.next ?? Number.MAX_VALUE) - (b.next ?? Number.MAX_VALUE),
    ),
  );
  const inSentence = (text: string) => text.charAt(0).toLowerCase() + text.slice(1);
</script>

{#if schedules?.length}
  {const limit = $derived(rowLimit(schedules.length, MAX_ENTRIES))}
  <ul>
    {#each isOpen ? schedules : schedules.slice(0, limit) as { name, cron, next, runs } (name)}
      <Entry
        icon={CalendarClock}
        {name}
        href={pageHref("jobs", { schedule: name })}
        text={inSentence(describeCron(cron))}
        aside={next === null ? "" : next > now() ? `in ${coarseSpan(next - now())}` : "due"}
      >
        {#if runs.length > 0}{@render marks(runs)}{/if}
      </Entry>
    {/each}
  </ul>
  <More hidden={schedules.length - limit} bind:isOpen />
{/if}

<style>
  ul {
    display: grid;
    gap: var(--space-2);
  }
</style>
