<!-- @component Steps of a workflow as a graph and as a list, with the output of the step that failed. -->
<script lang="ts">
  import Outcomes from "$features/jobs/Outcomes.svelte";
  import { asSentence } from "$lib/format/map";
  import { stepMark } from "$lib/format/workflow";
  import type { WorkflowView } from "$lib/ipc/bindings";

  import StepGraph from "./StepGraph.svelte";

  type Props = { view: WorkflowView };
  const { view }: Props = $props();

  const outcomes = $derived(
    view.steps.map((step) => ({
      key: step.name,
      label: step.name,
      mark: stepMark(step),
      detail: step.needs.length === 0 ? undefined : `after ${step.needs.join(", ")}`,
      note: step.reason === null ? null : asSentence(step.reason),
      job: step.job,
    })),
  );
  const failedStep = $derived(
    view.steps.find(({ reason }) => reason !== null && reason !== "cancelled"),
  );
</script>

<StepGraph steps={view.steps} />
<Outcomes label="Steps of {view.workflow.name}" {outcomes} first={failedStep?.name} />
