<!--
  @component
  Question to people: text, asker, default outcome, and the answers as buttons or a form.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { formatAnswer, askerOf, describeDefault } from "$lib/format/question";
  import { formatDateTime, span } from "$lib/format/time";
  import type { QuestionView } from "$lib/ipc/bindings";

  import QuestionForm from "./QuestionForm.svelte";

  type Props = {
    question: QuestionView;
    now: number;
    nodeName: (id: string) => string;
    /** Reason why this computer may not answer. */
    reason: string | null;
    onanswer: (answer: unknown) => unknown;
  };
  const { question, now, nodeName, reason, onanswer }: Props = $props();
  const id = $props.id();

  let busy = $state(false);

  async function answer(value: unknown): Promise<void> {
    busy = true;
    await onanswer(value);
    busy = false;
  }
  const disabledReason = $derived(busy ? "In progress." : reason);
</script>

{#snippet choice(value: unknown, label: string, isPrimary: boolean)}
  <Button
    look={isPrimary ? "primary" : "plain"}
    reason={disabledReason}
    onclick={() => answer(value)}
  >
    {label}
  </Button>
{/snippet}

<section aria-labelledby={id}>
  <h2 {id}>{question.text}</h2>
  <p class="soft">
    {askerOf(question, nodeName)} waits for an answer; the first one counts.
    <span title={formatDateTime(question.deadline)}>
      In {span(question.deadline - now)}: {describeDefault(question)}.
    </span>
  </p>
  {#if question.form === "approval"}
    <div class="answers">
      {@render choice(true, "Approve", true)}
      {@render choice(false, "Reject", false)}
    </div>
  {:else if "choice" in question.form}
    <div class="answers">
      {#each question.form.choice.options as option (option)}
        {@render choice(option, formatAnswer(option), false)}
      {/each}
    </div>
  {:else}
    <QuestionForm schema={question.form.fields.schema} reason={disabledReason} onanswer={answer} />
  {/if}
</section>

<style>
  section {
    display: grid;
    gap: var(--space-2);
    padding: var(--space-3) var(--space-4);
    border: var(--border-thin) solid var(--color-accent);
    border-left-width: var(--space-1);
    border-radius: var(--radius-card);
    background: var(--color-soft-active);
  }

  h2 {
    font-size: var(--text-lead);
    font-weight: var(--weight-medium);
    line-height: var(--line-lead);
    overflow-wrap: anywhere;
  }

  .soft {
    color: var(--color-text-soft);
  }

  .answers {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
  }
</style>
