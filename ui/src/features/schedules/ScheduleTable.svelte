<!-- @component Schedules with their next time and latest runs, the newest run last. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import { runMark, describeRun } from "$lib/format/schedule";
  import { commandLineOf } from "$lib/format/shell";
  import { formatDateTime, span, formatTime } from "$lib/format/time";
  import type { ScheduleView } from "$lib/ipc/bindings";

  /** Number of latest runs shown in a row. */
  const MAX_RUNS = 5;

  type Props = {
    schedules: readonly ScheduleView[];
    now: number;
    /** Reason why schedules cannot be started or removed. */
    reason: string | null;
    onrun: (name: string) => unknown;
    onremove: (name: string) => unknown;
  };
  const { schedules, now, reason, onrun, onremove }: Props = $props();
</script>

<Table dense label="Schedules">
  <thead>
    <tr>
      <th scope="col">Schedule</th>
      <th scope="col" class="roomy">Times</th>
      <th scope="col" class="wide roomy">Work</th>
      <th scope="col" class="slim roomy">Timeout</th>
      <th scope="col">Next run</th>
      <th scope="col">Latest runs</th>
      <th scope="col" class="actions"><span class="unseen">Actions</span></th>
    </tr>
  </thead>
  <tbody>
    {#each schedules as { name, cron, zone, work, timeout_ms, alone, next, runs } (name)}
      <tr data-schedule={name}>
        <th scope="row" title={name}>{name}</th>
        <td class="roomy" title="{cron} ({zone}){alone === 'wait' ? ', only with a majority' : ''}"
          >{cron}</td
        >
        <td class="roomy" title={work}>{work}</td>
        <td class="roomy">{timeout_ms ? span(timeout_ms) : "–"}</td>
        <td title={next === null ? undefined : formatDateTime(next)}>
          {next === null ? "–" : formatTime(next, now)}
        </td>
        <td>
          {#each runs.slice(-MAX_RUNS) as run, i (i)}
            <span title={describeRun(run, now)}><StatusMark {...runMark(run)} bare /></span>
          {:else}–{/each}
        </td>
        <td>
          <Button small {reason} aria-label="Run {name} now" onclick={() => onrun(name)}>
            Run now
          </Button>
          <Confirm
            action="Remove {name}"
            sentence="Its current run continues."
            keep="Keep schedule"
            {reason}
            line={commandLineOf("schedule.remove", name)}
            onconfirm={() => onremove(name)}>Remove…</Confirm
          >
        </td>
      </tr>
    {/each}
  </tbody>
</Table>

<style>
  .slim {
    width: 9%;
  }

  .wide {
    width: 24%;
  }

  .actions {
    width: 24%;
  }
</style>
