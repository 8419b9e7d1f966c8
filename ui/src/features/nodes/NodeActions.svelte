<!-- @component Cordon and drain actions of a node. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Field from "$design/Field.svelte";
  import Modal from "$design/Modal.svelte";
  import { cordonEffect } from "$lib/format/node";
  import { commandLineOf } from "$lib/format/shell";
  import type { NodeView } from "$lib/ipc/bindings";

  import WhatIf from "./WhatIf.svelte";

  type Props = {
    node: NodeView;
    /** Each change of this text reloads the preview. */
    basis: string;
    reason: string | null;
    nodeName: (id: string) => string;
    actions: {
      cordon: (node: string, on: boolean, name: string) => unknown;
      drain: (node: string, deadlineMs: number, name: string) => unknown;
    };
  };
  const { node, basis, reason, nodeName, actions }: Props = $props();

  const MINUTE_MS = 60_000;
  const DEADLINE_MINUTES = [1, 5, 10, 30, 60];

  let isDialogOpen = $state(false);
  let minutes = $state(10);

  const scheduling = $derived(node.scheduling);
  const draining = $derived(scheduling !== undefined && scheduling.drain !== null);
</script>

{#if scheduling?.cordoned}
  <Confirm
    action="Allow agents on {node.name}"
    sentence="{cordonEffect(node.name, false)}{draining ? ' Agents that moved do not return.' : ''}"
    {reason}
    line={commandLineOf("node.uncordon", node.name)}
    onconfirm={() => actions.cordon(node.id, false, node.name)}
  >
    Take agents again
  </Confirm>
{:else if scheduling?.leaving !== true}
  <Confirm
    action="Keep new agents off {node.name}"
    sentence={cordonEffect(node.name, true)}
    {reason}
    line={commandLineOf("node.cordon", node.name)}
    onconfirm={() => actions.cordon(node.id, true, node.name)}
  >
    Take no new agents
  </Confirm>
{/if}
{#if !draining && scheduling?.leaving !== true}
  <Button small {reason} aria-haspopup="dialog" onclick={() => (isDialogOpen = true)}>
    Move agents off…
  </Button>
{/if}

{#if isDialogOpen}
  <Modal title="Move all agents off {node.name}?" onclose={() => (isDialogOpen = false)}>
    <div class="body">
      <p>
        Use this before maintenance. {node.name} stays in the cluster, and takes no new agents until you
        allow them again.
      </p>
      <Field
        label="Deadline"
        hint="After this time, any remaining agents restart elsewhere without their state."
      >
        {#snippet children({ id, describedby })}
          <select {id} bind:value={minutes} aria-describedby={describedby}>
            {#each DEADLINE_MINUTES as minutes (minutes)}
              <option value={minutes}>{minutes === 1 ? "1 minute" : `${minutes} minutes`}</option>
            {/each}
          </select>
        {/snippet}
      </Field>
      <section aria-label="Preview">
        <h3>Preview</h3>
        <WhatIf node={node.id} {basis} {nodeName} />
      </section>
    </div>
    {#snippet footer()}
      <Button onclick={() => (isDialogOpen = false)}>Cancel</Button>
      <Button
        look="primary"
        onclick={() => {
          isDialogOpen = false;
          actions.drain(node.id, minutes * MINUTE_MS, node.name);
        }}
      >
        Empty {node.name}
      </Button>
    {/snippet}
  </Modal>
{/if}

<style>
  .body {
    display: grid;
    gap: var(--space-4);
  }

  h3 {
    margin-bottom: var(--space-1);
  }
</style>
