<!-- @component One variable: value, history, and a write or removal at the version shown. -->
<script lang="ts" module>
  import type { VariableRead, VariableRow, VariableSet } from "$lib/ipc/bindings";
  import type { Result } from "$lib/state/commands";

  export type VariableActions = {
    read: (row: VariableRow) => Promise<Result<VariableRead>>;
    write: (row: VariableRow, value: string, expected: number) => Promise<Result<VariableSet>>;
    remove: (row: VariableRow, expected: number) => Promise<Result<unknown>>;
  };
</script>

<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Field from "$design/Field.svelte";
  import Modal from "$design/Modal.svelte";
  import type { VariableView } from "$lib/ipc/bindings";
  import { ruleHint, SCOPES, writtenElsewhere } from "$lib/format/variable";
  import { count } from "$lib/format/number";

  import VariableWrites from "./VariableWrites.svelte";

  type Props = {
    row: VariableRow;
    nodeName: (id: string) => string;
    permitted: boolean;
    actions: VariableActions;
    onclose: () => void;
  };
  const { row, nodeName, permitted, actions, onclose }: Props = $props();

  let view = $state.raw<VariableView>();
  let fault = $state<string | null>(null);
  let text = $state("");
  /** Newer value of another writer, shown beside the typed text. */
  let theirs = $state.raw<VariableView>();
  let busy = $state(false);

  const dirty = $derived(view !== undefined && text !== (view.value ?? ""));

  async function read(): Promise<VariableView | undefined> {
    const result = await actions.read(row);
    if (!result.ok) fault = result.text;
    else if (result.value.found === null) fault = `${row.name} was removed.`;
    else return result.value.found;
    return undefined;
  }

  async function show(): Promise<void> {
    view = await read();
    text = view?.value ?? "";
  }

  $effect(() => void show());

  async function act<T>(request: Promise<Result<T>>, done: () => unknown): Promise<void> {
    busy = true;
    fault = null;
    const result = await request;
    busy = false;
    if (result.ok) done();
    else if (writtenElsewhere(result.fault)) theirs = await read();
    else fault = result.text;
  }

  function write(expected: number): void {
    void act(actions.write(row, text, expected), () => {
      theirs = undefined;
      void show();
    });
  }

  function acceptOtherValue(): void {
    view = theirs;
    text = theirs?.value ?? "";
    theirs = undefined;
  }
</script>

<Modal title={row.name} wide {onclose}>
  {#if view}
    <p class="quiet">
      {SCOPES[view.scope]}, version {count(view.version)}, written on {nodeName(view.by)}.
    </p>
    {#if view.conflict.length > 1}
      <VariableWrites title="Conflicting values" writes={view.conflict} {nodeName} />
    {/if}
    <form
      id="write"
      onsubmit={(event) => {
        event.preventDefault();
        if (permitted && dirty && !busy) write(view?.version ?? 0);
      }}
    >
      <Field
        label={theirs ? "Your value" : "Value"}
        hint={ruleHint(view.terms, nodeName)}
        fault={theirs ? null : fault}
      >
        {#snippet children({ id, describedby, invalid })}
          <textarea
            {id}
            rows="4"
            aria-describedby={describedby}
            aria-invalid={invalid}
            readonly={!permitted}
            spellcheck="false"
            bind:value={text}></textarea>
        {/snippet}
      </Field>
      {#if theirs}
        {@const found = theirs}
        <div class="theirs" role="alert">
          <p>
            <strong>Not saved:</strong>
            {nodeName(found.by)} wrote version {count(found.version)} meanwhile.
          </p>
          <pre>{found.value ?? "Several conflicting values"}</pre>
          <div class="row">
            <Button onclick={acceptOtherValue}>Use theirs</Button>
            <Button
              onclick={() => {
                write(found.version);
              }}>Overwrite</Button
            >
          </div>
        </div>
      {/if}
    </form>
    {#if view.history.length > 0}
      <VariableWrites title="History" writes={view.history.toReversed()} {nodeName} />
    {/if}
  {:else}
    <p class="quiet" role="status">{fault ?? "Loading…"}</p>
  {/if}
  {#snippet footer()}
    {#if permitted && view}
      {@const shown = view}
      <Confirm
        action="Remove {row.name}"
        sentence="Deletes the value and its history {row.scope === 'local'
          ? 'on this node'
          : 'on every node'}. Fails if the version is no longer {count(shown.version)}."
        onconfirm={() => act(actions.remove(row, shown.version), onclose)}>Remove…</Confirm
      >
    {/if}
    <Button onclick={onclose}>Close</Button>
    {#if permitted && view && !theirs}
      <Button type="submit" form="write" look="primary" reason={dirty ? null : "No changes."}
        >Save</Button
      >
    {/if}
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    gap: var(--space-3);
    margin: var(--space-3) 0;
  }

  .theirs {
    display: grid;
    gap: var(--space-2);
    padding: var(--space-3);
    border: var(--border-thin) solid var(--color-line-strong);
    border-radius: var(--radius-control);
    background: var(--color-soft-warn);
  }

  pre {
    max-height: var(--size-pane);
    overflow: auto;
    font: var(--weight-normal) var(--text-small) / var(--line-body) var(--font-code);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }

  .row {
    display: flex;
    flex-wrap: wrap;
    justify-content: flex-end;
    gap: var(--space-2);
  }
</style>
