<!-- @component Schedules in words, with their latest runs. A failed run shows its output. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import Outcomes from "$features/jobs/Outcomes.svelte";
  import WorkRow from "$features/jobs/WorkRow.svelte";
  import { asSentence } from "$lib/format/map";
  import { describeCron, formatZone, runMark } from "$lib/format/schedule";
  import { commandLineOf } from "$lib/format/shell";
  import { formatMinute, formatTime, span } from "$lib/format/time";
  import type { ScheduleView } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { privateSentence } from "$lib/state/privacy";
  import { route, setQuery } from "$lib/state/route.svelte";
  import { schedules } from "$lib/state/schedules.svelte";

  import { backupOf, lineOf } from "./draft";
  import RunMarks from "./RunMarks.svelte";

  type Props = { onadd: () => void; onedit: (schedule: ScheduleView) => void };
  const { onadd, onedit }: Props = $props();

  /** Returns the state of the open run, or else of the latest run. */
  function markOf({ runs }: ScheduleView) {
    const run = runs.find(({ state }) => state === "running" || state === "queued") ?? runs.at(-1);
    return run === undefined ? ({ tone: "idle", label: "No run yet" } as const) : runMark(run);
  }

  function timesOf({ cron, job, next }: ScheduleView): string {
    const computer = job?.node ? ` on ${cluster.nodeName(job.node)}` : "";
    return `Runs ${describeCron(cron)}${computer}${next === null ? "" : ` · next: ${formatMinute(next, now())}`}`;
  }

  const outcomesOf = ({ runs, job }: ScheduleView) =>
    runs.toReversed().map((run) => ({
      key: `${run.planned} ${run.task ?? run.state}`,
      label: formatTime(run.planned, now()),
      mark: runMark(run),
      note: run.reason === null ? null : asSentence(run.reason),
      job: job === null || run.state === "queued" ? null : run.task,
    }));

  function runNow(name: string) {
    setQuery({ schedule: name });
    void schedules.run(name);
  }

  $effect(() => schedules.start());
</script>

<Section title="Schedules" card>
  {#snippet tools()}
    <Button small reason={adminReason()} onclick={onadd}>Add a schedule</Button>
  {/snippet}
  {#if schedules.fault !== null}<p role="alert">{schedules.fault}</p>{/if}
  {#if schedules.list === undefined}
    {#if schedules.fault === null}<p class="quiet" role="status">Loading…</p>{/if}
  {:else if schedules.list.length === 0}
    <p class="quiet">
      No schedules yet. A schedule backs up a folder or runs a command at planned times, such as
      every night at 02:00.
    </p>
  {:else}
    <ul>
      {#each schedules.list as schedule (schedule.name)}
        {const { name, job, runs, zone, timeout_ms } = $derived(schedule)}
        {const isOpen = $derived(route().query["schedule"] === name)}
        {const backup = $derived(backupOf(job))}
        {const isPrivate = $derived(job?.command.length === 0)}
        <WorkRow
          {name}
          mark={markOf(schedule)}
          {isOpen}
          ontoggle={() => setQuery({ schedule: isOpen ? null : name })}
        >
          {#snippet actions()}
            <Button small reason={adminReason()} onclick={() => runNow(name)}>Run now</Button>
            {#if job !== null && !isPrivate}
              <Button small reason={adminReason()} onclick={() => onedit(schedule)}>Edit…</Button>
            {/if}
            <Confirm
              action="Remove {name}"
              sentence="Its current run continues."
              keep="Keep schedule"
              reason={adminReason()}
              line={commandLineOf("schedule.remove", name)}
              onconfirm={() => schedules.remove(name)}
            >
              Remove…
            </Confirm>
          {/snippet}
          {#if isPrivate}
            <p class="quiet">{privateSentence("its command")}</p>
          {:else if backup}
            <p>Backs up {backup.source} to {backup.destination}</p>
          {:else}
            <code class={{ clip: !isOpen }}>{lineOf(schedule)}</code>
          {/if}
          <p class="quiet times"><span>{timesOf(schedule)}</span><RunMarks {runs} /></p>
          {#if isOpen}
            {const outcomes = $derived(outcomesOf(schedule))}
            <p class="quiet">
              Time zone {formatZone(zone)}.
              {timeout_ms === null ? "" : `A run is ended after ${span(timeout_ms)}.`}
            </p>
            {#if outcomes.length > 0}
              <Outcomes
                label="Runs of {name}"
                {outcomes}
                first={outcomes.find((run) => run.job !== null)?.key}
              />
            {/if}
          {:else if runs.at(-1)?.state === "failed"}
            <p>
              <Button small onclick={() => setQuery({ schedule: name })}>See why it failed</Button>
            </p>
          {/if}
        </WorkRow>
      {/each}
    </ul>
  {/if}
</Section>

<style>
  .times {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    gap: var(--space-1) var(--space-3);
  }
</style>
