<!-- @component Compose text and variables of a stack, with their editor. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import Segments from "$design/Segments.svelte";
  import YamlEditor from "$design/YamlEditor.svelte";
  import FieldChanges from "$features/import/FieldChanges.svelte";
  import Plan from "$features/import/Plan.svelte";
  import ComputerChoice from "$features/nodes/ComputerChoice.svelte";
  import ManagementFault from "$features/nodes/ManagementFault.svelte";
  import type { StackDraft } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";
  import { isOtherComputer } from "$lib/state/commands";
  import { manageFault } from "$lib/state/management";
  import { repeat } from "$lib/state/repeat";
  import { readStackText } from "$lib/state/stackText";

  import FileDifference from "./FileDifference.svelte";
  import { openEdits, TextEdit } from "./textEdit.svelte";
  import Variables from "./Variables.svelte";

  type Props = { name: string };
  const { name }: Props = $props();

  /** Interval of the reads, which show the edits of other people. */
  const POLL_MS = 3_000;

  let result = $state.raw<Awaited<ReturnType<typeof readStackText>>>();
  let chosenFile = $state<string>();
  let newHome = $state<string>();
  /** Draft whose plan is open. */
  let draft = $state.raw<StackDraft>();

  const stored = $derived(result?.ok ? result.value : undefined);
  const edit = $derived(openEdits[name]);
  const fileNames = $derived(edit?.base.files.map((file) => file.name) ?? []);
  const file = $derived(fileNames.find((file) => file === chosenFile) ?? fileNames[0] ?? "");
  const computer = $derived(stored?.node ? cluster.nodeName(stored.node) : "its computer");
  const isHomeGone = $derived.by(() => {
    const runtime = cluster.agent(name)?.runtime;
    const home = runtime?.kind === "project" ? runtime.home : undefined;
    return Boolean(home) && cluster.nodes.every(({ id }) => id !== home);
  });

  $effect(() =>
    repeat(
      POLL_MS,
      () => readStackText(name),
      (response) => {
        result = response;
        if (!edit?.hasChanges && edit?.base.revision !== stored?.revision) discard();
      },
    ),
  );

  function discard() {
    if (stored) openEdits[name] = new TextEdit(stored);
  }

  async function onapplied() {
    const stack = name;
    const response = await readStackText(stack);
    result = response;
    if (response.ok) openEdits[stack] = new TextEdit(response.value);
  }
</script>

{#if stored && edit}
  {const fileFault = $derived(stored.node ? manageFault(stored.node) : "")}
  {#if stored.file !== null && fileFault === null}<FileDifference
      {name}
      revision={stored.revision}
    />{/if}
  {#if isHomeGone}
    <Section title="Its computer is gone" card>
      <p class="quiet">
        Covey can put the stack's folders on another computer, at the same paths and with the
        current data. The stack restarts once. You can then add bind mounts again, or release the
        stack.
      </p>
      <div class="home">
        <ComputerChoice label="New home" bind:value={newHome} />
        <Button
          small
          reason={manageFault(newHome)}
          onclick={() => (draft = { base: { kind: "new_home", revision: stored.revision } })}
        >
          Make {isOtherComputer(newHome) ? cluster.nodeName(newHome) : "this computer"} its home…
        </Button>
      </div>
    </Section>
  {/if}
  <Section title="Compose" card>
    {#snippet tools()}
      {#if edit.hasChanges}<Button small onclick={discard}>Discard</Button>{/if}
      <Button
        small
        look="primary"
        reason={edit.hasChanges ? null : "Edit the text or a variable first."}
        onclick={() => (draft = edit.draftOn(stored.revision))}
      >
        Review changes
      </Button>
    {/snippet}
    <p class="quiet">
      {#if stored.file === null}
        Pasted. Paths such as <code>./data</code> are in <code>{stored.folder}</code> on {computer}.
      {:else}
        From <code>{stored.file}</code> on {computer}. Your edits change that file only if you save
        them to it. {#if stored.node}<ManagementFault node={stored.node} />{/if}
      {/if}
    </p>
    {#if edit.base.revision !== stored.revision && draft === undefined}
      <p class="bad" role="alert">
        The text was changed while you were editing. Review your changes to see what they would
        overwrite, or discard them.
      </p>
    {/if}
    <div class="columns">
      <div class="text">
        {#if fileNames.length > 1}
          <div>
            <Segments
              label="File"
              options={fileNames.map((value) => ({ value, label: value }))}
              value={file}
              onchange={(value) => (chosenFile = value)}
            />
          </div>
        {/if}
        {#key file}
          <YamlEditor
            label={file}
            bind:value={() => edit.texts[file] ?? "", (text) => (edit.texts[file] = text)}
          />
        {/key}
      </div>
      <Variables bind:rows={edit.rows} />
    </div>
  </Section>
  {#if stored.outside_changes.length > 0}
    <Section title="Changed outside the text" card>
      {#snippet tools()}
        <Button small onclick={() => (draft = { ...edit.draftOn(stored.revision), reset: true })}>
          Reset to the text…
        </Button>
      {/snippet}
      <p class="quiet">These settings differ from the text. They stay when you edit it here.</p>
      <FieldChanges changes={stored.outside_changes} />
    </Section>
  {/if}
{:else if result?.ok === false}
  <Section title="Compose" card><p role="alert">{result.text}</p></Section>
{:else}
  <p class="quiet" role="status">Loading…</p>
{/if}
{#if draft}
  <Plan
    file={{
      node: draft.base.kind === "new_home" ? newHome : undefined,
      path: name,
      edit: { name, draft },
    }}
    {onapplied}
    onclose={() => (draft = undefined)}
  />
{/if}

<style>
  p {
    margin-bottom: var(--space-3);
    overflow-wrap: anywhere;
  }

  .bad {
    color: var(--color-text-bad);
  }

  .home {
    display: grid;
    justify-items: start;
    gap: var(--space-2);
  }

  .columns {
    display: grid;
    grid-template-columns: minmax(0, 1fr) var(--size-pop);
    align-items: start;
    gap: var(--space-4);
  }

  .text {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-2);
  }

  @media (width < 1100px) {
    .columns {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
