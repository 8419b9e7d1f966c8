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
  import { ruleHint, SCOPES, isVersionConflict } from "$lib/format/variable";
  import { count } from "$lib/format/number";
  import { Place } from "$lib/state/place";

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
  let concurrentWrite = $state.raw<VariableView>();
  let busy = $state(false);

  const dirty = $derived(view !== undefined && text !== (view.value ?? ""));

  async function read(): Promise<VariableView | undefined> {
    const result = await actions.read(row);
    if (!result.ok) fault = result.text;
    else if (result.value.found === null) fault = `${row.name} was removed.`;
    else return result.value.found;
    return undefined;
  }

  /** Reads the variable again. Keeps what the user has typed since `place`. */
  async function reload(place?: Place): Promise<void> {
    view = await read();
    if (place?.hasSameInput() ?? true) text = view?.value ?? "";
  }

  $effect(() => void reload());

  async function submit<T>(request: Promise<Result<T>>, onSuccess: () => unknown): Promise<void> {
    busy = true;
    fault = null;

    const place = new Place();
    const result = await request;
    busy = false;

    if (!place.isDialogOpen()) place.finishDialog(result.ok ? null : result.text, onclose);
    else if (result.ok) onSuccess();
    else if (isVersionConflict(result.fault)) concurrentWrite = await read();
    else fault = result.text;
  }

  function write(expected: number): void {
    const place = new Place(() => text);
    void submit(actions.write(row, text, expected), () => {
      concurrentWrite = undefined;
      void reload(place);
    });
  }

  function acceptOtherValue(): void {
    view = concurrentWrite;
    text = concurrentWrite?.value ?? "";
    concurrentWrite = undefined;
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
        label={concurrentWrite ? "Your value" : "Value"}
        hint={ruleHint(view.terms, nodeName)}
        fault={concurrentWrite ? null : fault}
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
      {#if concurrentWrite}
        {const newerView = $derived(concurrentWrite)}
        <div class="theirs" role="alert">
          <p>
            <strong>Not saved:</strong>
            {nodeName(newerView.by)} wrote version {count(newerView.version)} meanwhile.
          </p>
          <pre>{newerView.value ?? "Several conflicting values"}</pre>
          <div class="row">
            <Button onclick={acceptOtherValue}>Use theirs</Button>
            <Button
              onclick={() => {
                write(newerView.version);
              }}
            >
              Overwrite
            </Button>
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
      {const currentView = $derived(view)}
      <Confirm
        action="Remove {row.name}"
        sentence="Deletes the value and its history {row.scope === 'local'
          ? 'on this computer'
          : 'on every computer'}. Fails if the version is no longer {count(currentView.version)}."
        onconfirm={() => submit(actions.remove(row, currentView.version), onclose)}
      >
        Remove…
      </Confirm>
    {/if}
    <Button onclick={onclose}>Close</Button>
    {#if permitted && view && !concurrentWrite}
      <Button type="submit" form="write" look="primary" reason={dirty ? null : "No changes."}>
        Save
      </Button>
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
