<!--
  @component
  Form that starts an agent from a template, duplicates an agent, or edits an agent.
-->
<script lang="ts">
  import { tick, untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";
  import Field from "$design/Field.svelte";
  import Modal from "$design/Modal.svelte";
  import TextField from "$design/TextField.svelte";
  import ConfinementFields from "$features/files/ConfinementFields.svelte";
  import type { NodeView } from "$lib/ipc/bindings";
  import type { SpecDraft } from "$lib/ipc/protocol";
  import { hostOf, pinSentence } from "$lib/format/agent";
  import { jsonFault } from "$lib/format/fault";
  import { nameFault } from "$lib/format/id";
  import { pluralize } from "$lib/format/number";
  import { cluster } from "$lib/state/cluster.svelte";
  import { startAgent } from "$lib/state/commands";
  import { type Dropped, onDrop } from "$lib/state/files.svelte";
  import { reportOutcome } from "$lib/state/outcome";
  import { Place } from "$lib/state/place";
  import { secrets } from "$lib/state/secrets.svelte";
  import type { AddStep } from "$lib/state/ui.svelte";

  import Changes from "./Changes.svelte";
  import { describeEdit } from "./changeList";
  import { needsJson } from "./container";
  import DataFields from "./DataFields.svelte";
  import { draftOf, applyDraft, formOf, withEntries } from "./edit";
  import Environment from "./Environment.svelte";
  import { faultsOf } from "./faults";
  import { addFiles, withFiles } from "./files";
  import Forecast from "./Forecast.svelte";
  import MoreOptions from "./MoreOptions.svelte";
  import { startReport } from "./outcome";
  import PlacementFields from "./PlacementFields.svelte";
  import ProgramFields from "./ProgramFields.svelte";
  import ProgramFiles from "./ProgramFiles.svelte";
  import {
    emptyDraft,
    filled,
    hasDataVolumes,
    hasLocalFiles,
    isBuiltin,
    switchTemplate,
    toSpec,
  } from "./spec";
  import { TITLES } from "./titles";
  import Unprotected from "./Unprotected.svelte";

  type Props = {
    /** Initial template with dropped files, or an agent to edit or to duplicate. */
    first: Extract<AddStep, { kind: "form" }>;
    nodes: readonly NodeView[];
    /** Returns `true` for the name of an agent or a replicated service. */
    known: (name: string) => boolean;
    /** Called only if the user still waits for the start. */
    onstarted: (name: string) => void;
    onback: () => void;
    onclose: () => void;
  };
  const { first, nodes, known, onstarted, onback, onclose }: Props = $props();

  const { template, dropped, model } = untrack(() => first);
  const edits = model?.edits ?? false;
  let draft = $state(model ? draftOf(model.spec) : emptyDraft(template));
  let pin = $state(model?.pin ?? "");
  /** Specification that is being edited; undefined for a new agent. */
  let base = $state.raw(model?.spec);
  /**
   * JSON text of the specification while the JSON editor is open; undefined in the form view.
   */
  let jsonText = $state(
    model && needsJson(model.spec) ? JSON.stringify(model.spec, null, 2) : undefined,
  );
  /** Folder that seeds the agent's data. */
  let dataFrom = $state("");
  /**
   * True after the first attempt to submit; some validation errors are shown only from then on.
   */
  let tried = $state(false);
  let busy = $state(false);
  let startError = $state<string>();
  let fileError = $state<string>();

  /** Form values parsed from the JSON text. */
  const form = $derived(jsonText === undefined ? undefined : formOf(jsonText));
  const parsed = $derived(jsonText === undefined ? undefined : parse(jsonText));
  const name = $derived(jsonText === undefined ? draft.name.trim() : (parsed?.spec?.name ?? ""));
  const faults = $derived(faultsOf(draft));
  const nameError = $derived.by(() => {
    if (edits && name !== model?.spec.name) return "You can't rename an agent.";
    return nameFault(name) ?? (jsonText === undefined ? faults.address : undefined);
  });
  const exists = $derived(nameError === undefined && known(name));
  const changes = $derived.by(() => {
    const newSpec = jsonText === undefined ? currentSpec() : parsed?.spec;
    if (!model?.edits || !newSpec) return [];
    const from = nodeName(model.pin ?? "") ?? "any computer";
    const to = nodeName(pin) ?? "any computer";
    return [
      ...describeEdit(model.spec, newSpec, draft),
      ...(from === to ? [] : [{ path: "Run on", from, to }]),
    ];
  });
  const edited = $derived(
    edits ? cluster.agents.find(({ id, replica_of }) => (replica_of ?? id) === name) : undefined,
  );
  const otherNodes = $derived(nodes.filter((node) => !node.this && node.state === "alive"));
  /** Number of other nodes that do not run programs of other computers. */
  const restrictedCount = $derived(otherNodes.filter((node) => node.programs === "own").length);
  const pinFault = $derived(
    draft.strategy === "pinned" && pin === ""
      ? "Choose a computer: the placement strategy is Pinned"
      : undefined,
  );
  const isFaulty = $derived(Object.keys(faults).length > 0 || pinFault !== undefined);
  const validSpec = $derived(isFaulty || nameError !== undefined ? undefined : currentSpec());
  const nameHint = $derived.by(() => {
    if (edits) return "You can't rename an agent.";
    if (exists) return "This agent exists and will be replaced.";
    if (draft.protocol === "http") return `Address: ${hostOf(name === "" ? "NAME" : name)}`;
    return draft.stdio === "json_rpc"
      ? "Programs call the agent by this name."
      : "Choose a name that no other agent has.";
  });

  let showsAll = $state(model !== undefined);
  /** A new web service needs only files, a name and a command. */
  const isBrief = $derived(draft.template === "web" && !showsAll);
  const takesFiles = $derived(["web", "program", "mcp"].includes(draft.template));

  $effect(() => secrets.start());
  $effect(() => onDrop(add));

  /** Resolves once all files are in the form, with `false` if the latest were refused. */
  let adding = Promise.resolve(true);
  if (dropped) add(dropped);

  function add(items: readonly Dropped[]) {
    adding = adding.then(async () => {
      fileError = takesFiles ? await addFiles(draft, items) : "This kind of agent takes no files.";
      return fileError === undefined;
    });
  }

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

  /** Switches between the form and the JSON text. */
  function toggleJson() {
    const formJson = JSON.stringify(currentSpec(), null, 2);
    // Takes over the JSON text only if the user has changed it.
    if (form !== undefined && jsonText !== formJson) {
      showsAll = true;
      base = form.spec;
      draft = withEntries(form.draft, draft);
    }
    jsonText = jsonText === undefined ? formJson : undefined;
  }

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    const element = event.currentTarget as HTMLElement;
    // A refusal of files stops the start only if the user has not seen it yet.
    const seenError = fileError;

    const place = new Place();
    if (!(await adding) && fileError !== seenError) return;
    tried = true;
    const spec = jsonText === undefined ? currentSpec() : parsed?.spec;
    const isInvalid = nameError !== undefined || (jsonText === undefined && isFaulty);
    if (busy || spec === undefined) return;
    startError = undefined;
    if (isInvalid) return showFault(element);

    const { operation, undo } = startReport({
      spec,
      draft,
      exists,
      pin,
      old: edits ? model : undefined,
    });
    busy = true;
    startError = await start(spec);
    busy = false;

    if (startError === undefined) {
      void reportOutcome(operation, null, undo);
      if (place.isCurrent()) onstarted(spec.name);
    }
    place.finishDialog(startError, onclose);
  }

  async function showFault(element: HTMLElement) {
    showsAll ||= pinFault !== undefined || Object.keys(faults).some((key) => key !== "command");
    await tick();
    element
      .querySelector('[aria-invalid="true"], [role="alert"]')
      ?.scrollIntoView({ block: "center" });
  }

  /** Packs the files, and starts the agent with its secrets. Returns the first error. */
  async function start(spec: SpecDraft): Promise<string | undefined> {
    const rows = filled(draft.secrets).filter(({ key }) => spec.secrets?.includes(key));
    const unset = rows.find(({ key, value }) => value === "" && secrets.list && !secrets.find(key));
    if (unset) return `The secret ${unset.key} needs a value.`;

    // Packing takes time. An agent that gets this name meanwhile must not be replaced unannounced.
    const replaces = exists;
    const node = pin === "" ? null : pin;
    const folder = spec.data && !replaces ? dataFrom.trim() : "";

    const packed = await withFiles(spec, draft.paths);
    if (!packed.ok) return packed.text;
    const newValues = rows.filter(({ value }) => value !== "");
    const values = Object.fromEntries(newValues.map(({ key, value }) => [key, value]));

    const result = await startAgent(packed.value, node, replaces, folder, values);
    return result.ok ? undefined : result.text;
  }
</script>

<Modal title={edits ? `Edit ${name}` : TITLES[draft.template]} wide {onclose}>
  <form id="create-agent" novalidate onsubmit={submit}>
    {#if jsonText === undefined}
      {#if dropped}
        {const isWeb = $derived(draft.template === "web")}
        <p class="guess">
          This looks like {isWeb ? "a web service" : "a program without a web page"}.
          <Button small onclick={() => (draft = switchTemplate(draft, isWeb ? "program" : "web"))}>
            {isWeb ? "It has no web page" : "It serves a web page"}
          </Button>
        </p>
      {/if}
      {#if takesFiles}<ProgramFiles bind:draft onadd={add} />{/if}
      {#if fileError}<p class="refusal" role="alert">{fileError}</p>{/if}
      <Columns>
        <TextField
          label="Name"
          hint={nameHint}
          fault={tried ? nameError : undefined}
          bind:value={draft.name}
          readonly={edits}
        />
        {#if !isBrief}
          <Field
            label="Run on"
            hint={hasLocalFiles(draft) && !draft.sharedFolders
              ? "The agent stays on the computer that has its files. For a new agent, that's this computer unless you choose another."
              : pinSentence(nodeName(pin) ?? null, draft.strategy)}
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
        {/if}
      </Columns>
      {#if !isBuiltin(draft.template)}
        <ProgramFields bind:draft {faults} {tried} {isBrief} />
        {#if isBrief ? draft.lan || draft.confinement.isOn : !["container", "endpoint"].includes(draft.template)}
          <ConfinementFields
            bind:draft={draft.confinement}
            isExposed={draft.lan && draft.protocol !== ""}
          />
        {/if}
        {#if !isBrief}<Environment bind:draft {faults} {tried} />{/if}
        {#if draft.template !== "endpoint"}
          <DataFields
            bind:keeps={draft.data}
            bind:folder={dataFrom}
            bind:synchronous={draft.synchronous}
            spec={validSpec}
            isNew={!exists}
            hasVolumes={hasDataVolumes(draft) ||
              (edits && draft.template === "container" && Boolean(model?.spec.data))}
            worksInData={draft.template !== "container" && draft.folder.trim() === ""}
          />
        {/if}
        {#if otherNodes.length > 0 && restrictedCount > 0}
          <p class="note">
            {#if restrictedCount === otherNodes.length}
              {name === "" ? "The agent" : name} will not survive the loss of its computer.
            {/if}
            {restrictedCount} of {pluralize(otherNodes.length, "other computer")}
            {restrictedCount === 1 ? "does" : "do"} not accept agents from other computers. To change
            that, see Hosting on each one's page under Computers.
          </p>
        {/if}
      {/if}
      {#if isBrief}
        <p class="guess">
          <Button small onclick={() => (showsAll = true)}>Show all settings</Button>
          <span class="quiet">Port, variables, secrets, computer and more</span>
        </p>
      {:else}
        <PlacementFields bind:draft {faults} {known} />
        <MoreOptions bind:draft {faults} />
      {/if}
      <Forecast spec={validSpec} {pin} />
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

    <Unprotected places={edited?.unprotected ?? []} />
    {#if edits}<Changes {changes} {name} />{/if}
    {#if startError}
      <p
        class="refusal"
        role="alert"
        {@attach (element) => element.scrollIntoView({ block: "nearest" })}
      >
        {startError}
      </p>
    {/if}
  </form>

  {#snippet footer()}
    <span class="raw">
      {#if model === undefined}<Button look="ghost" onclick={onback}>Back</Button>{/if}
      <Button
        look="ghost"
        aria-pressed={jsonText !== undefined}
        reason={jsonText === undefined || form ? null : "The form cannot show this JSON."}
        onclick={toggleJson}
      >
        {jsonText === undefined ? "JSON" : "Form"}
      </Button>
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
        Apply {changes.length === 0 ? "changes" : pluralize(changes.length, "change")}
      {:else}
        {exists ? `Replace ${name}` : name === "" ? "Start" : `Start ${name}`}
      {/if}
    </Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-4);
  }

  .guess {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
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
