<!-- @component Adoption of a stack: its plan, or first the choice of its compose file. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import PathField from "$features/files/PathField.svelte";
  import Plan from "$features/import/Plan.svelte";
  import type { FoundStack } from "$lib/ipc/bindings";

  type Props = { stack: FoundStack; onclose: () => void };
  const { stack, onclose }: Props = $props();

  let path = $state(untrack(() => stack.file ?? ""));
  let isChosen = $state(untrack(() => stack.file !== null));

  function submit(event: SubmitEvent) {
    event.preventDefault();
    isChosen = true;
  }
</script>

{#if isChosen}
  <Plan
    file={{ node: stack.node, path: path.trim(), stack: stack.name }}
    onback={() => (isChosen = false)}
    {onclose}
  />
{:else}
  <Modal title="Adopt {stack.name}" {onclose}>
    <form id="adopt-file" novalidate onsubmit={submit}>
      <PathField
        label="Compose file"
        kind="file"
        node={stack.node}
        hint="Choose the compose file that you use to start {stack.name}. Nothing changes before you have seen the plan."
        bind:value={path}
      />
    </form>
    {#snippet footer()}
      <Button onclick={onclose}>Cancel</Button>
      <Button
        look="primary"
        type="submit"
        form="adopt-file"
        reason={path.trim() === "" ? "Choose the file." : null}
      >
        Show plan
      </Button>
    {/snippet}
  </Modal>
{/if}
