<!--
  @component
  Form that starts an agent from a template, duplicates an agent, or edits an agent.
-->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";
  import Field from "$design/Field.svelte";
  import Modal from "$design/Modal.svelte";
  import TextField from "$design/TextField.svelte";
  import type { NodeView } from "$lib/ipc/bindings";
  import type { SpecDraft } from "$lib/ipc/protocol";
  import { hostOf, pinSentence } from "$lib/format/agent";
  import { jsonFault } from "$lib/format/fault";
  import { nameFault } from "$lib/format/id";
  import { pluralize } from "$lib/format/number";
  import type { Result } from "$lib/state/commands";
  import type { AgentModel } from "$lib/state/ui.svelte";

  import Changes from "./Changes.svelte";
  import { changesOf, draftOf, applyDraft, formOf } from "./edit";
  import { faultsOf } from "./faults";
  import Forecast from "./Forecast.svelte";
  import MoreOptions from "./MoreOptions.svelte";
  import PlacementFields from "./PlacementFields.svelte";
  import ProgramFields from "./ProgramFields.svelte";
  import { emptyDraft, isBuiltin, switchTemplate, type Template, toSpec } from "./spec";
  import Templates from "./Templates.svelte";

  type Props = {
    /** Initial template. */
    first: Template;
    /** Agent to edit or to duplicate. */
    model: AgentModel | undefined;
    nodes: readonly NodeView[];
    /** Returns `true` for the name of an agent or a replicated service. */
    known: (name: string) => boolean;
    start: (
      spec: SpecDraft,
      pin: string | null,
      replace: boolean,
      folder: string,
    ) => Promise<Result<unknown>>;
    onstarted: (name: string, copies: number) => void;
    onclose: () => void;
  };
  const { first, model, nodes, known, start, onstarted, onclose }: Props = $props();

  const edits = $derived(model?.edits ?? false);
  let draft = $state(untrack(() => (model ? draftOf(model.spec) : emptyDraft(first))));
  let pin = $state(untrack(() => model?.pin ?? ""));
  /** Specification that is being edited; undefined for a new agent. */
  let base = $state.raw(untrack(() => model?.spec));
  /**
   * JSON text of the specification while the JSON editor is open; undefined in the form view.
   */
  let jsonText = $state<string>();
  /** Folder that seeds the agent's data. */
  let dataFrom = $state("");
  /**
   * True after the first attempt to submit; some validation errors are shown only from then on.
   */
  let tried = $state(false);
  let busy = $state(false);
  let startError = $state<string>();

  /** Form values parsed from the JSON text. */
  const form = $derived(jsonText === undefined ? undefined : formOf(jsonText));
  const parsed = $derived(jsonText === undefined ? undefined : parse(jsonText));
  const name = $derived(jsonText === undefined ? draft.name.trim() : (parsed?.spec?.name ?? ""));
  const faults = $derived(faultsOf(draft));
  const nameError = $derived.by(() => {
    if (edits && name !== model?.spec.name) return "An agent keeps its name.";
    return nameFault(name) ?? (jsonText === undefined ? faults.address : undefined);
  });
  const exists = $derived(nameError === undefined && known(name));
  const showsFolderField = $derived(jsonText === undefined && draft.data && !exists);
  const changes = $derived.by(() => {
    const newSpec = jsonText === undefined ? currentSpec() : parsed?.spec;
    if (!model?.edits || newSpec === undefined) return [];
    const from = nodeName(model.pin ?? "") ?? "any computer";
    const to = nodeName(pin) ?? "any computer";
    return [
      ...changesOf(model.spec, newSpec),
      ...(from === to ? [] : [{ path: "run on", from, to }]),
    ];
  });
  const otherNodes = $derived(nodes.filter((node) => !node.this && node.state === "alive"));
  /** Number of other nodes that do not run programs of other computers. */
  const restrictedCount = $derived(otherNodes.filter((node) => node.programs === "own").length);
  const pinFault = $derived(
    draft.strategy === "pinned" && pin === ""
      ? "Choose a computer: the placement strategy is Pinned"
      : undefined,
  );
  const isFaulty = $derived(Object.keys(faults).length > 0 || pinFault !== undefined);
  const nameHint = $derived.by(() => {
    if (edits) return "An agent keeps its name.";
    if (exists) return "This agent exists and will be replaced.";
    if (draft.protocol === "http") return `Address: ${hostOf(name === "" ? "NAME" : name)}`;
    return draft.stdio === "json_rpc"
      ? "Programs call the agent by this name."
      : "Unique in the cluster.";
  });

  const nodeName = (id: string) => nodes.find((node) => node.id === id)?.name;

  function currentSpec(): SpecDraft {
    return base ? applyDraft(base, draft) : toSpec(draft);
  }

  function parse(text: string): { spec?: SpecDraft; fault?: string } {
    try {
      return { spec: JSON.parse(text) as SpecDraft };
    } catch (error) {
      return { fault: jsonFault(text, error) };
    }
  }

  function choose(template: Template) {
    draft = switchTemplate(form?.draft ?? draft, template);
    base = undefined;
    jsonText = undefined;
  }

  /** Switches between the form and the JSON text. */
  function toggleJson() {
    const formJson = JSON.stringify(currentSpec(), null, 2);
    // Takes over the JSON text only if the user has changed it.
    if (form !== undefined && jsonText !== formJson) {
      base = form.spec;
      draft = form.draft;
    }
    jsonText = jsonText === undefined ? formJson : undefined;
  }

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    tried = true;
    const spec = jsonText === undefined ? currentSpec() : parsed?.spec;
    const isInvalid = nameError !== undefined || (jsonText === undefined && isFaulty);
    if (busy || spec === undefined || isInvalid) return;
    busy = true;
    const folder = spec.data && !exists ? dataFrom.trim() : "";
    const result = await start(spec, pin === "" ? null : pin, exists, folder);
    busy = false;
    startError = result.ok ? undefined : result.text;
    if (result.ok) onstarted(spec.name, spec.replicas ?? 1);
  }
</script>

<Modal title={edits ? `Edit ${name}` : "Start an agent"} wide {onclose}>
  <form id="create-agent" novalidate onsubmit={submit}>
    {#if model === undefined}<Templates chosen={draft.template} onchoose={choose} />{/if}

    {#if jsonText === undefined}
      <Columns>
        <TextField
          label="Name"
          hint={nameHint}
          fault={tried ? nameError : undefined}
          bind:value={draft.name}
          readonly={edits}
        />
        <Field
          label="Run on"
          hint={pinSentence(nodeName(pin) ?? null, draft.strategy)}
          fault={pinFault}
        >
          {#snippet children({ id, describedby, invalid })}
            <select {id} bind:value={pin} aria-describedby={describedby} aria-invalid={invalid}>
              <option value="">Any suitable computer</option>
              {#each nodes.filter(({ id, state }) => state === "alive" || id === pin) as node (node.id)}
                <option value={node.id}>{node.name}{node.this ? " (this computer)" : ""}</option>
              {/each}
            </select>
          {/snippet}
        </Field>
      </Columns>
      {#if !isBuiltin(draft.template)}
        <ProgramFields bind:draft {faults} {tried} />
        {#if showsFolderField}
          <TextField
            label="Begin with the files of"
            hint="A folder on this computer, which is copied before the program starts. Empty: no files."
            placeholder="~/notes"
            code
            bind:value={dataFrom}
          />
        {/if}
        {#if otherNodes.length > 0 && restrictedCount > 0}
          <p class="note">
            {#if restrictedCount === otherNodes.length}
              {name === "" ? "The agent" : name} will not survive the loss of its computer.
            {/if}
            {restrictedCount} of {pluralize(otherNodes.length, "other node")}
            {restrictedCount === 1 ? "does" : "do"} not accept agents from other computers. Allow them
            there under Computers, Membership.
          </p>
        {/if}
      {/if}
      <PlacementFields bind:draft {faults} {known} />
      <MoreOptions bind:draft {faults} />
      <Forecast spec={isFaulty || nameError !== undefined ? undefined : currentSpec()} {pin} />
    {:else}
      <Field label="Specification (JSON)" fault={parsed?.fault ?? (tried ? nameError : undefined)}>
        {#snippet children({ id, describedby, invalid })}
          <textarea
            {id}
            rows="18"
            bind:value={jsonText}
            aria-describedby={describedby}
            aria-invalid={invalid}
            spellcheck="false"></textarea>
        {/snippet}
      </Field>
    {/if}

    {#if edits}<Changes {changes} {name} />{/if}
    {#if startError}<p class="refusal" role="alert">{startError}</p>{/if}
  </form>

  {#snippet footer()}
    <span class="raw">
      <Button
        look="ghost"
        aria-pressed={jsonText !== undefined}
        reason={jsonText === undefined || form ? null : "The form cannot show this JSON."}
        onclick={toggleJson}>{jsonText === undefined ? "JSON" : "Form"}</Button
      >
    </span>
    <Button onclick={onclose}>Cancel</Button>
    <Button
      look="primary"
      type="submit"
      form="create-agent"
      reason={edits && changes.length === 0 ? "Nothing has changed." : null}
    >
      {#if busy}
        Starting…
      {:else if edits}
        Apply {pluralize(changes.length, "change")}
      {:else}
        {exists ? `Replace ${name}` : name === "" ? "Start" : `Start ${name}`}
      {/if}
    </Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    gap: var(--space-4);
  }

  .note {
    padding: var(--space-2) var(--space-3);
    border-left: var(--size-stripe) solid var(--color-status-warn);
    border-radius: var(--radius-small);
    background: var(--color-soft-warn);
    font-size: var(--text-small);
  }

  .refusal {
    color: var(--color-text-bad);
  }

  .raw {
    margin-right: auto;
  }
</style>
