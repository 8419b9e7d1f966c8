<!-- @component Form for a question to the models of several computers. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { type SubjectDocument, wholeSubject } from "$lib/format/session";
  import type { Args } from "$lib/ipc/protocol";
  import { Place } from "$lib/state/place";
  import { pageHref } from "$lib/state/route.svelte";

  import SubjectFile from "./SubjectFile.svelte";

  type Props = {
    /** Names of the models of the cluster; undefined until loaded. */
    models: readonly string[] | undefined;
    onask: (request: Args<"session.ask">) => Promise<{ ok: true } | { ok: false; text: string }>;
    onclose: () => void;
  };
  const { models, onask, onclose }: Props = $props();

  let question = $state("");
  let document = $state.raw<SubjectDocument>();
  /** Chosen model; empty for one model of each computer. */
  let model = $state("");
  let fault = $state<string>();
  let busy = $state(false);

  const choices = $derived<Record<string, { label: string }>>({
    "": { label: "One of each computer" },
    ...Object.fromEntries((models ?? []).map((name) => [name, { label: name }])),
  });
  const reason = $derived(
    busy ? "In progress." : question.trim() === "" ? "Enter a question." : null,
  );

  async function ask(): Promise<void> {
    if (reason !== null) return;

    const place = new Place();
    busy = true;
    const result = await onask({
      question: wholeSubject(question, document),
      models: model === "" ? [] : [model],
    });
    busy = false;
    fault = result.ok ? undefined : result.text;
    place.finishDialog(fault, onclose);
  }
</script>

<Modal title="Ask the models" {onclose}>
  <form
    id="ask-models"
    onsubmit={(event) => {
      event.preventDefault();
      void ask();
    }}
  >
    {#if models?.length === 0}
      <p>You haven't shared a model yet. <a href={pageHref("models")}>Add a model</a></p>
    {/if}
    <TextField
      label="Question"
      hint="An answer wins if three of five agree. Ask for a name, a number, or yes or no."
      placeholder="Which planet is the largest?"
      bind:value={question}
    />
    <SubjectFile bind:document />
    <SelectField label="Model" options={choices} bind:value={model} />
    {#if fault}<p role="alert">{fault}</p>{/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button type="submit" form="ask-models" look="primary" {reason}>Ask</Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    gap: var(--space-4);
  }

  p[role="alert"] {
    color: var(--color-text-bad);
  }
</style>
