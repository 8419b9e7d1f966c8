<!-- @component Form of a new or changed schedule, with its next times. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Columns from "$design/Columns.svelte";
  import Field from "$design/Field.svelte";
  import Segments from "$design/Segments.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import PathField from "$features/files/PathField.svelte";
  import ComputerField from "$features/jobs/ComputerField.svelte";
  import ConfinementFields from "$features/files/ConfinementFields.svelte";
  import Environment from "$features/jobs/Environment.svelte";
  import FormDialog from "$features/jobs/FormDialog.svelte";
  import Limits from "$features/jobs/Limits.svelte";
  import { asSentence } from "$lib/format/map";
  import { describeCron, everyMinutes, formatZone, WEEKDAYS } from "$lib/format/schedule";
  import { dayOfYear, minuteOfDay } from "$lib/format/time";
  import type { SchedulePreview, ScheduleView } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";
  import { tryCommand } from "$lib/state/commands";
  import { Place } from "$lib/state/place";
  import { schedules } from "$lib/state/schedules.svelte";

  import { cronOf, defaultName, draftFault, draftOf, requestOf } from "./draft";

  const TEMPLATES = [
    { value: "backup", label: "Back up a folder" },
    { value: "command", label: "Run a command" },
  ] as const;
  const REPEATS = {
    day: { label: "Every day" },
    week: { label: "Every week" },
    minutes: { label: "Every few minutes" },
    custom: { label: "Custom" },
  };
  const DAYS = Object.fromEntries(WEEKDAYS.map((label, day) => [day, { label }]));
  /** Intervals that divide an hour. */
  const INTERVALS = Object.fromEntries(
    [1, 2, 3, 4, 5, 6, 10, 12, 15, 20, 30, 60].map((minutes) => [
      minutes,
      { label: everyMinutes(minutes) },
    ]),
  );

  type Props = {
    /** Schedule to change; undefined adds one. */
    schedule: ScheduleView | undefined;
    onsaved: (name: string) => void;
    onclose: () => void;
  };
  const { schedule, onsaved, onclose }: Props = $props();

  const draft = $state(untrack(() => draftOf(schedule, cluster.self?.id ?? "")));
  const cron = $derived(cronOf(draft));
  let preview = $state.raw<SchedulePreview>();

  $effect(() => {
    let isLatest = true;
    void tryCommand("schedule.preview", {
      cron,
      ...(schedule ? { zone: schedule.zone } : {}),
    }).then((result) => {
      if (isLatest) preview = result.ok ? result.value : undefined;
    });
    return () => (isLatest = false);
  });

  async function submit() {
    const request = requestOf(draft, schedule);

    const place = new Place();
    const fault = draftFault(draft) ?? (await schedules.save(request));
    if (fault === null && place.isCurrent()) onsaved(request.name);
    return fault;
  }
</script>

<FormDialog
  title={schedule ? `Edit ${schedule.name}` : "Add a schedule"}
  action="Save"
  onsubmit={submit}
  {onclose}
>
  {#if schedule === undefined}
    <div>
      <Segments
        label="Work"
        options={TEMPLATES}
        value={draft.template}
        onchange={(value) => (draft.template = value)}
      />
    </div>
  {/if}
  {#if draft.template === "backup"}
    <PathField
      label="Folder to back up"
      kind="folder"
      hint="For a folder outside Covey. To back up your agents, use the Backup page."
      bind:value={draft.source}
    />
    <PathField
      label="Save backups in"
      kind="folder"
      hint="Choose another disk if you can. Each run saves a full archive, and Covey keeps the newest seven."
      bind:value={draft.destination}
    />
    <ComputerField
      hint="The computer that has both folders. If it is off, the backup waits for it."
      bind:value={draft.backupNode}
    />
  {:else}
    <Field
      label="Command"
      hint="Runs in a new, empty folder. To work with the files of one computer, choose it below."
    >
      {#snippet children({ id, describedby })}
        <textarea
          {id}
          rows="2"
          spellcheck="false"
          aria-describedby={describedby}
          bind:value={draft.command}></textarea>
      {/snippet}
    </Field>
    <ComputerField any="Any computer that is on" bind:value={draft.options.node} />
  {/if}
  <Columns>
    <SelectField label="Repeat" options={REPEATS} bind:value={draft.repeat} />
    {#if draft.repeat === "week"}<SelectField
        label="Day"
        options={DAYS}
        bind:value={draft.weekday}
      />{/if}
    {#if draft.repeat === "minutes"}
      <SelectField label="Interval" options={INTERVALS} bind:value={draft.minutes} />
    {:else if draft.repeat === "custom"}
      <TextField
        label="Times"
        code
        hint="Minute, hour, day, month and weekday; * means every."
        bind:value={draft.cron}
      />
    {:else}
      <Field label="Time">
        {#snippet children({ id })}<input {id} type="time" bind:value={draft.time} />{/snippet}
      </Field>
    {/if}
  </Columns>
  <p class="quiet" role="status">
    {#if preview?.problem}
      {asSentence(preview.problem)}
    {:else if preview}
      Runs {describeCron(cron)} ({formatZone(preview.zone)}). Next:
      {preview.times.map((at) => `${dayOfYear(at)} ${minuteOfDay(at)}`).join(", ")}.
    {/if}
  </p>
  {#if schedule === undefined}
    <TextField label="Name" placeholder={defaultName(draft)} bind:value={draft.name} />
  {/if}
  {#if draft.template === "command"}
    <ConfinementFields bind:draft={draft.options.confinement} />
    <Environment bind:options={draft.options} />
    <Limits bind:options={draft.options} />
  {/if}
</FormDialog>
