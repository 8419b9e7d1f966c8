<!-- @component Form that changes one setting: value and scope. Errors appear at the field. -->
<script lang="ts" module>
  import type { Target } from "$lib/format/setting";
  import type { Result } from "$lib/state/commands";

  /** Sets a value, or unsets it with null. With `queue`, the change waits for a majority. */
  export type Onset = (
    key: string,
    target: Target,
    value: string | null,
    queue: boolean,
  ) => Promise<Result<unknown>>;
</script>

<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import { kindHint } from "$lib/format/setting";
  import type { SettingView } from "$lib/ipc/bindings";

  type Props = {
    setting: SettingView;
    nodes: readonly { id: string; name: string; this: boolean }[];
    reason: string | null;
    onset: Onset;
    onclose: () => void;
  };
  const { setting, nodes, reason, onset, onclose }: Props = $props();

  // The field starts with the effective value, and does not follow later changes.
  // svelte-ignore state_referenced_locally
  let value = $state(setting.value);
  /** `cluster`, `here` (this node, until restart), or the id of a node. */
  let selectedScope = $state("cluster");
  let fault = $state<string | null>(null);
  /** True if the last change failed for lack of a majority or a leader. */
  let canQueue = $state(false);
  let busy = $state(false);

  const choices = $derived(
    setting.kind.kind === "boolean"
      ? ["true", "false"]
      : setting.kind.kind === "choice"
        ? setting.kind.choices
        : null,
  );
  const target = $derived<Target>(
    selectedScope === "cluster" || selectedScope === "here"
      ? selectedScope
      : { node: selectedScope },
  );
  const ownId = $derived(nodes.find((node) => node.this)?.id);
  const isSet = $derived(
    target === "cluster"
      ? setting.layers.some(({ layer }) => layer === "cluster")
      : target === "here"
        ? setting.layers.some(({ layer }) => layer === "runtime")
        : setting.nodes.some(({ node }) => node === target.node),
  );

  async function submitValue(newValue: string | null, queue: boolean) {
    busy = true;
    const result = await onset(setting.key, target, newValue, queue);
    busy = false;
    fault = result.ok ? null : result.text;
    canQueue =
      !result.ok && (result.fault.code === "no_quorum" || result.fault.code === "no_leader");
    if (result.ok) onclose();
  }
</script>

<form
  onsubmit={(event) => {
    event.preventDefault();
    if (reason === null && !busy) void submitValue(value, false);
  }}
>
  <Field label="Value" hint={kindHint(setting.kind)} {fault}>
    {#snippet children({ id, describedby, invalid })}
      {#if choices === null}
        <input
          {id}
          aria-describedby={describedby}
          aria-invalid={invalid}
          bind:value
          inputmode={setting.kind.kind === "count" ? "numeric" : "text"}
          autocomplete="off"
          spellcheck="false"
        />
      {:else}
        <select {id} aria-describedby={describedby} aria-invalid={invalid} bind:value>
          {#each choices as choice (choice)}<option value={choice}>{choice}</option>{/each}
        </select>
      {/if}
    {/snippet}
  </Field>
  <Field
    label="Applies to"
    hint={setting.scope === "cluster"
      ? "The same on every node"
      : "A value for one node takes precedence there"}
  >
    {#snippet children({ id, describedby })}
      <select {id} aria-describedby={describedby} bind:value={selectedScope}>
        <option value="cluster">All nodes</option>
        {#if setting.scope === "node"}
          {#if ownId !== undefined}<option value={ownId}>This node</option>{/if}
          <option value="here">This node, until restart</option>
          {#each nodes.filter((node) => !node.this) as node (node.id)}
            <option value={node.id}>{node.name}</option>
          {/each}
        {/if}
      </select>
    {/snippet}
  </Field>
  <div class="actions">
    <Button type="submit" look="primary" {reason}>Save</Button>
    {#if isSet}<Button {reason} onclick={() => submitValue(null, false)}>Reset</Button>{/if}
    {#if canQueue}
      <Button
        {reason}
        title="Applied once a majority is reachable, within 10 minutes"
        onclick={() => submitValue(value, true)}>Queue change</Button
      >
    {/if}
  </div>
</form>

<style>
  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 1fr) auto;
    gap: var(--space-3);
    align-items: start;
    margin-top: var(--space-2);
    padding: var(--space-3);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
  }

  .actions {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
    padding-top: var(--space-6);
  }

  @media (width < 700px) {
    form {
      grid-template-columns: minmax(0, 1fr);
    }

    .actions {
      padding-top: 0;
    }
  }
</style>
