<!--
  @component
  Question to people: text, asker, default outcome, and the answers as buttons or a form.
-->
<script lang="ts">
  import CircleQuestionMark from "@lucide/svelte/icons/circle-question-mark";
  import type { Snippet } from "svelte";

  import Button from "$design/Button.svelte";
  import { describeAsker, describeDeadline } from "$lib/format/question";
  import { describeJson, toTitle } from "$lib/format/text";
  import { formatDateTime } from "$lib/format/time";
  import type { QuestionView } from "$lib/ipc/bindings";
  import { personName } from "$lib/state/people";

  import QuestionForm from "./QuestionForm.svelte";

  type Props = {
    question: QuestionView;
    now: number;
    /** Reason why this computer may not answer. */
    reason: string | null;
    onanswer: (answer: unknown) => unknown;
    /** Heading in place of the text, on a page that shows the text already. */
    heading: string | undefined;
    /** Further material to read before answering. */
    children: Snippet;
  };
  const { question, now, reason, onanswer, heading, children }: Props = $props();
  const id = $props.id();

  let busy = $state(false);

  async function answer(value: unknown): Promise<void> {
    busy = true;
    await onanswer(value);
    busy = false;
  }
  const disabledReason = $derived(busy ? "In progress." : reason);
</script>

{#snippet choice(value: unknown)}
  <Button reason={disabledReason} onclick={() => answer(value)}>
    {describeJson(value).replace(/^(yes|no|approve|neutral|reject)$/u, toTitle)}
  </Button>
{/snippet}

<section aria-labelledby={id}>
  <CircleQuestionMark aria-hidden="true" />
  <div class="words">
    <h2 {id}>{heading ?? question.text}</h2>
    <p class="quiet" title={formatDateTime(question.deadline)}>
      {describeAsker(question, personName)}
      {describeDeadline(question, now)}
    </p>
  </div>
  {#if question.details !== undefined}<pre>{question.details}</pre>{/if}
  {@render children()}
  {#if question.form === "approval"}
    <div class="answers">{@render choice(true)}{@render choice(false)}</div>
  {:else if "choice" in question.form}
    <div class="answers">
      {#each question.form.choice.options as option (option)}{@render choice(option)}{/each}
    </div>
  {:else}
    <div class="form">
      <QuestionForm
        schema={question.form.fields.schema}
        reason={disabledReason}
        onanswer={answer}
      />
    </div>
  {/if}
</section>

<style>
  section {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
    padding: var(--space-2) var(--space-4);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }

  section > :global(svg) {
    width: var(--size-icon);
    height: var(--size-icon);
    color: var(--color-accent);
  }

  .words {
    display: flex;
    flex: 1 1 var(--size-card);
    flex-wrap: wrap;
    gap: 0 var(--space-2);
    overflow-wrap: anywhere;
  }

  pre {
    flex-basis: 100%;
    min-width: 0;
    margin: 0;
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-small);
    background: var(--color-sunken);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }

  .answers {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
    margin-left: auto;
  }

  .form {
    flex-basis: 100%;
  }

  @media (width < 640px) {
    .answers {
      flex-basis: 100%;
      padding-bottom: var(--space-2);
    }

    .answers > :global(*) {
      flex: 1;
    }
  }
</style>
