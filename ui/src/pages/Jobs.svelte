<!-- @component Jobs, schedules and workflows; on a second tab, the tasks of agents. -->
<script lang="ts">
  import type { ComponentProps } from "svelte";

  import Segments from "$design/Segments.svelte";
  import Maps from "$features/jobs/Maps.svelte";
  import JobForm from "$features/jobs/JobForm.svelte";
  import ScheduleForm from "$features/schedules/ScheduleForm.svelte";
  import Schedules from "$features/schedules/Schedules.svelte";
  import WorkflowForm from "$features/workflows/WorkflowForm.svelte";
  import Workflows from "$features/workflows/Workflows.svelte";
  import { route, setQuery } from "$lib/state/route.svelte";

  import Tasks from "./Tasks.svelte";

  const TABS = [
    { value: "jobs", label: "Jobs and schedules" },
    { value: "tasks", label: "Tasks of agents" },
  ] as const;
  const FORMS = ["run", "map", "schedule", "workflow"] as const;

  const tab = $derived(route().query["tab"] === "tasks" ? "tasks" : "jobs");
  let form = $state<(typeof FORMS)[number] | null>(null);
  let editedSchedule = $state.raw<ComponentProps<typeof ScheduleForm>["schedule"]>();
  let workflowPath = $state("");

  function close() {
    form = null;
    editedSchedule = undefined;
  }

  $effect(() => {
    const { query } = route();
    const intent = FORMS.find((name) => name === query["do"]);
    if (intent === undefined) return;
    form = intent;
    workflowPath = query["path"] ?? "";
    setQuery({ do: null, path: null, tab: null });
  });
</script>

<div class="page">
  <header>
    <h1>Jobs</h1>
    <Segments label="Part" options={TABS} value={tab} onchange={(tab) => setQuery({ tab })} />
  </header>

  {#if tab === "tasks"}
    <Tasks />
  {:else}
    <div class="columns">
      <Maps onrun={() => (form = "run")} onmap={() => (form = "map")} />
      <div class="column">
        <Schedules
          onadd={() => (form = "schedule")}
          onedit={(schedule) => {
            editedSchedule = schedule;
            form = "schedule";
          }}
        />
        <Workflows onstart={() => (form = "workflow")} />
      </div>
    </div>
  {/if}
</div>

{#if form === "run" || form === "map"}
  <JobForm isMap={form === "map"} onclose={close} />
{:else if form === "schedule"}
  <ScheduleForm
    schedule={editedSchedule}
    onsaved={(schedule) => setQuery({ schedule })}
    onclose={close}
  />
{:else if form === "workflow"}
  <WorkflowForm bind:path={workflowPath} onclose={close} />
{/if}

<style>
  .page,
  .columns,
  .column {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  .page {
    padding: var(--space-3) var(--space-page) var(--space-6);
  }

  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2) var(--space-4);
  }

  @media (width >= 1200px) {
    .columns {
      grid-template-columns: repeat(2, minmax(0, 1fr));
    }

    .column {
      align-content: start;
    }
  }
</style>
