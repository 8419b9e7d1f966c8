<!-- @component Builds the line with which a script waits for the approval of a person. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Copy from "$design/Copy.svelte";
  import Modal from "$design/Modal.svelte";
  import TextField from "$design/TextField.svelte";
  import { ANY_PERSON, type Candidate } from "$lib/format/session";
  import { sessionLine } from "$lib/format/shell";
  import type { Args } from "$lib/ipc/protocol";
  import { Place } from "$lib/state/place";

  import Participants from "./Participants.svelte";

  type Props = {
    candidates: readonly Candidate[];
    onbegin: (plan: Args<"session.start">) => Promise<{ ok: true } | { ok: false; text: string }>;
    onclose: () => void;
  };
  const { candidates, onbegin, onclose }: Props = $props();

  let subject = $state("Deploy the new version?");
  let invited = $state.raw<readonly string[]>([ANY_PERSON]);
  let fault = $state<string>();
  let busy = $state(false);

  const plan = $derived({ protocol: "vote", subject: subject.trim(), participants: [...invited] });
  const line = $derived(`${sessionLine(plan)} -n && ./your-step`);
  const missing = $derived.by(() => {
    if (plan.subject === "") return "Enter a question.";
    return invited.some((id) => id.startsWith("person:")) ? null : "Choose a person.";
  });

  async function begin(): Promise<void> {
    const place = new Place();
    busy = true;
    const result = await onbegin(plan);
    busy = false;
    fault = result.ok ? undefined : result.text;
    place.finishDialog(fault, onclose);
  }
</script>

<Modal title="Approve a step of a script" {onclose}>
  <div class="fields">
    <TextField label="Question" maxlength={200} bind:value={subject} />
    <Participants
      candidates={candidates.filter(({ kind }) => kind !== "agent")}
      {invited}
      onchange={(chosen) => (invited = chosen)}
    />
    <p>
      Put this line in your script. The command at the end runs only if someone approves within an
      hour.
    </p>
    <div class="line">
      {#if missing === null}
        <code>{line}</code>
        <Copy text={line} what="the line" label="Copy" />
      {:else}
        {missing}
      {/if}
    </div>
    {#if fault}<p role="alert">{fault}</p>{/if}
  </div>
  {#snippet footer()}
    <Button onclick={onclose}>Close</Button>
    <Button look="primary" reason={busy ? "In progress." : missing} onclick={begin}>
      Try the question
    </Button>
  {/snippet}
</Modal>

<style>
  .fields {
    display: grid;
    gap: var(--space-3);
  }

  .line {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    align-items: center;
    gap: var(--space-2);
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-small);
    background: var(--color-sunken);
    overflow-wrap: anywhere;
  }

  p[role="alert"] {
    color: var(--color-text-bad);
  }
</style>
