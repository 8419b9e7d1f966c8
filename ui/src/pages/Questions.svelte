<!-- @component Questions to people that wait for an answer. A part of the page Home. -->
<script lang="ts">
  import Question from "$features/people/Question.svelte";
  import { pluralize } from "$lib/format/number";
  import { workerReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { answerQuestion } from "$lib/state/commands";
  import { questions } from "$lib/state/questions.svelte";

  /** Maximum number of question cards, so that no program can flood the page. */
  const MAX_CARDS = 3;

  const openQuestions = $derived(cluster.status?.questions ?? []);
  const visibleQuestions = $derived(openQuestions.slice(0, MAX_CARDS));

  $effect(() => void questions.read(visibleQuestions));
</script>

{#each visibleQuestions as summary (summary.id)}
  {@const question = questions.get(summary)}
  {#if question}
    <Question
      {question}
      now={now()}
      nodeName={(id) => cluster.nodeName(id)}
      reason={workerReason()}
      onanswer={(answer) => answerQuestion(question.id, answer)}
    />
  {/if}
{/each}
{#if openQuestions.length > MAX_CARDS}
  <p class="quiet">Next: {pluralize(openQuestions.length - MAX_CARDS, "more question")}</p>
{/if}
