<!-- @component Form that starts the workflow of a file. -->
<script lang="ts">
  import PathField from "$features/files/PathField.svelte";
  import FormDialog from "$features/jobs/FormDialog.svelte";
  import { onDrop } from "$lib/state/files.svelte";
  import { workflows } from "$lib/state/workflows.svelte";

  const EXAMPLE = `name: report
steps:
  collect:
    run: df -h
  publish:
    needs: [collect]
    run: echo done`;

  type Props = { path: string; onclose: () => void };
  let { path = $bindable(), onclose }: Props = $props();

  const submit = async () =>
    path.trim() === "" ? "Choose a file." : await workflows.startFile(path.trim());

  $effect(() =>
    onDrop(([item]) => {
      if (item !== undefined && "path" in item) path = item.path;
    }),
  );
</script>

<FormDialog title="Start a workflow" action="Start" onsubmit={submit} {onclose}>
  <PathField
    label="Workflow file"
    kind="file"
    hint="A YAML file that lists the steps and their order."
    bind:value={path}
  />
  <details>
    <summary>Show an example</summary>
    <pre>{EXAMPLE}</pre>
  </details>
</FormDialog>

<style>
  summary {
    cursor: pointer;
  }

  pre {
    margin-top: var(--space-2);
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
    line-height: var(--line-tight);
  }
</style>
