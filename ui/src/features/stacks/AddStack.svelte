<!-- @component Form for a new stack: its name, its compose text and its variables. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import Folded from "$design/Folded.svelte";
  import Modal from "$design/Modal.svelte";
  import TextField from "$design/TextField.svelte";
  import YamlEditor from "$design/YamlEditor.svelte";
  import Plan from "$features/import/Plan.svelte";
  import ComputerChoice from "$features/nodes/ComputerChoice.svelte";
  import type { PlanStack } from "$lib/ipc/bindings";
  import { listFoundStacks } from "$lib/state/adoption";
  import { cluster } from "$lib/state/cluster.svelte";
  import { manageFault, mayManage, suggestedComputer } from "$lib/state/management";
  import { openAdd } from "$lib/state/ui.svelte";

  type Props = { first: string; onback: () => void; onclose: () => void };
  const { first, onback, onclose }: Props = $props();

  const EXAMPLE = "Paste your compose.yaml here";

  let text = $state(untrack(() => first));
  let dotEnv = $state("");
  let typedName = $state<string>();
  let tried = $state(false);
  let edit = $state.raw<PlanStack>();
  let chosenNode = $state<string>();
  /** Computers on which Docker answers; undefined until known. */
  let engines = $state.raw<readonly string[]>();

  const node = $derived(chosenNode ?? suggestedComputer((id) => engines?.includes(id) ?? false));
  const lacksDocker = $derived(engines?.includes(node ?? cluster.status?.node ?? "") === false);
  const statedName = $derived(/^name:\s*["']?([\w-]+)/mu.exec(text)?.[1]?.replaceAll("_", "-"));
  const name = $derived((typedName ?? statedName ?? "").trim().toLowerCase());
  const nameFault = $derived.by(() => {
    if (name === "") return "Enter a name.";
    return /^[a-z\d]+(-+[a-z\d]+)*$/u.test(name) ? undefined : "Use letters, digits and hyphens.";
  });

  $effect(() => {
    if (!untrack(() => mayManage() && !cluster.alone)) return;
    void listFoundStacks().then(
      (result) => (engines = result.ok ? result.value.engines : undefined),
    );
  });

  function submit(event: SubmitEvent) {
    event.preventDefault();
    tried = true;
    if (nameFault !== undefined || text.trim() === "" || manageFault(node) !== null) return;

    // The plan must not change its computer when the suggestion does.
    chosenNode = node ?? cluster.status?.node;

    const files = [{ name: "compose.yaml", text }];
    if (dotEnv.trim() !== "") files.push({ name: ".env", text: dotEnv });
    edit = { name, draft: { base: { kind: "empty" }, files } };
  }
</script>

{#if edit}
  <Plan file={{ node, path: name, edit }} onback={() => (edit = undefined)} {onclose} />
{:else}
  <Modal title="Add a compose stack" wide {onclose}>
    <form id="add-stack" novalidate onsubmit={submit}>
      <TextField
        label="Name"
        hint="Covey uses this name in the stack's address and container names."
        fault={tried ? nameFault : undefined}
        maxlength={40}
        bind:value={() => typedName ?? name, (value) => (typedName = value)}
      />
      <ComputerChoice
        hint={lacksDocker
          ? "Docker doesn't answer there, so the stack would run away from its folders. Choose a computer with Docker."
          : "The stack runs there, and keeps its folders there."}
        bind:value={() => node, (id) => (chosenNode = id)}
      />
      <div>
        <header>
          <span>Compose text</span>
          <Button small onclick={() => openAdd({ kind: "import" })}>Use a file instead</Button>
        </header>
        <YamlEditor label="Compose text" example={EXAMPLE} bind:value={text} />
        {#if tried && text.trim() === ""}<p role="alert">Paste a compose file.</p>{/if}
      </div>
      <Folded label="Variables (.env)" open={untrack(() => dotEnv !== "")}>
        <Field
          label=".env"
          hint="One NAME=value on each line. Covey asks for any that are missing."
        >
          {#snippet children({ id, describedby })}
            <textarea
              {id}
              rows="4"
              bind:value={dotEnv}
              aria-describedby={describedby}
              spellcheck="false"></textarea>
          {/snippet}
        </Field>
      </Folded>
    </form>
    {#snippet footer()}
      <span class="back"><Button look="ghost" onclick={onback}>Back</Button></span>
      <Button onclick={onclose}>Cancel</Button>
      <Button look="primary" type="submit" form="add-stack">Show plan</Button>
    {/snippet}
  </Modal>
{/if}

<style>
  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-4);
  }

  header {
    display: flex;
    align-items: end;
    justify-content: space-between;
    margin-bottom: var(--space-1);
    font-weight: var(--weight-medium);
  }

  p {
    color: var(--color-text-bad);
    font-size: var(--text-small);
  }

  .back {
    margin-right: auto;
  }
</style>
