<!-- @component Import of a compose file, a Procfile or an MCP file: the choice of the file. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import Modal from "$design/Modal.svelte";
  import PathField from "$features/files/PathField.svelte";
  import ComputerChoice from "$features/nodes/ComputerChoice.svelte";
  import { exportCluster, type ImportFile, isStackText } from "$lib/state/import";
  import { openAdd } from "$lib/state/ui.svelte";

  import { pastedName } from "./plan";
  import Plan from "./Plan.svelte";

  type Props = {
    /** File whose plan is shown at once. */
    first: ImportFile | undefined;
    onback: () => void;
    onclose: () => void;
  };
  const { first, onback, onclose }: Props = $props();

  let file = $state.raw(untrack(() => first));
  let node = $state<string>();
  let path = $state("");
  let text = $state("");
  let tried = $state(false);

  const fault = $derived.by(() => {
    if (path.trim() === "" && text.trim() === "") return "Choose a file, or paste its text.";
    return path.trim() !== "" && text.trim() !== ""
      ? "Use the file or the text, not both."
      : undefined;
  });

  function submit(event: SubmitEvent) {
    event.preventDefault();
    tried = true;
    if (fault !== undefined) return;
    if (isStackText(text)) openAdd({ kind: "stack", text });
    else
      file =
        path.trim() === "" ? { node, path: pastedName(text), text } : { node, path: path.trim() };
  }
</script>

{#if file}
  <Plan {file} onback={() => (file = undefined)} {onclose} />
{:else}
  <Modal title="Import a file" wide {onclose}>
    <form id="import-file" novalidate onsubmit={submit}>
      <ComputerChoice label="Computer with the file" bind:value={node} />
      <PathField
        label="File"
        {node}
        kind="file"
        hint="A compose file, a Procfile, or the MCP file of an assistant. You can also drop it here. If you import a file again, Covey applies only what changed."
        error={tried ? fault : undefined}
        bind:value={path}
      />
      <Field label="Or paste its text" hint="Nothing starts before you have seen the plan.">
        {#snippet children({ id, describedby })}
          <textarea
            {id}
            rows="10"
            bind:value={text}
            aria-describedby={describedby}
            spellcheck="false"></textarea>
        {/snippet}
      </Field>
      <div>
        <Button small onclick={exportCluster}>Export this cluster as a file</Button>
      </div>
    </form>
    {#snippet footer()}
      <span class="back"><Button look="ghost" onclick={onback}>Back</Button></span>
      <Button onclick={onclose}>Cancel</Button>
      <Button look="primary" type="submit" form="import-file">Show plan</Button>
    {/snippet}
  </Modal>
{/if}

<style>
  form {
    display: grid;
    gap: var(--space-4);
  }

  .back {
    margin-right: auto;
  }
</style>
