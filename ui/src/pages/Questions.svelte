<!-- @component Questions to people that wait for an answer. A part of Home and of Sessions. -->
<script lang="ts">
  import Question from "$features/people/Question.svelte";
  import Advice from "$features/sessions/Advice.svelte";
  import { pluralize } from "$lib/format/number";
  import { workerReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { answerQuestion } from "$lib/state/commands";
  import { questions } from "$lib/state/questions.svelte";
  import { pollWhileVisible } from "$lib/state/repeat";
  import { route } from "$lib/state/route.svelte";

  type Props = {
    /** Only session whose questions are shown, on its own page. */
    session?: number;
  };
  const { session }: Props = $props();

  /** Maximum number of question cards, so that no program can flood the page. */
  const MAX_CARDS = 3;
  /** Interval at which the deadlines are read again; they are shown in minutes. */
  const REFRESH_MS = 30_000;

  /** Question that a notification links to, which comes first. */
  const linked = $derived(Number(route().query["question"]));
  const openQuestions = $derived(
    (cluster.status?.questions ?? [])
      .filter((question) => session === undefined || question.session === session)
      .toSorted((a, b) => Number(b.id === linked) - Number(a.id === linked)),
  );
  const visibleQuestions = $derived(openQuestions.slice(0, MAX_CARDS));

  $effect(() => void questions.read(visibleQuestions));
  $effect(() => pollWhileVisible(REFRESH_MS, () => questions.refresh(visibleQuestions)));
</script>

{#each visibleQuestions as summary (summary.id)}
  {const question = $derived(questions.get(summary))}
  {#if question}
    <Question
      {question}
      now={now()}
      reason={workerReason()}
      onanswer={(answer) => answerQuestion(question.id, answer)}
      heading={session === undefined ? undefined : "Your answer"}
    >
      {#if question.session !== undefined}<Advice sessionId={question.session} />{/if}
    </Question>
  {/if}
{/each}
{#if openQuestions.length > MAX_CARDS}
  <p class="quiet">Next: {pluralize(openQuestions.length - MAX_CARDS, "more question")}</p>
{/if}
