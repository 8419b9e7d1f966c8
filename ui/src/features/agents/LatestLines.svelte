<!-- @component Last lines that a program has printed. Shows nothing until there is one. -->
<script lang="ts">
  import AnsiText from "$design/AnsiText.svelte";
  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import { formatDateTime, timeOfDay } from "$lib/format/time";
  import { setQuery } from "$lib/state/route.svelte";
  import { Topic } from "$lib/state/topic.svelte";

  type Props = { name: string };
  const { name }: Props = $props();

  const MAX_LINES = 8;
  /** Number of lines that are kept. Some are Covey's own notes, which are left out. */
  const KEPT_LINES = 50;

  // The parent creates a new component for each agent, so `name` never changes.
  // svelte-ignore state_referenced_locally
  const topic = new Topic("logs", { name }, { maxRows: KEPT_LINES });
  const lines = $derived(topic.rows.filter(({ stream }) => stream !== "host").slice(-MAX_LINES));

  $effect(() => topic.start());
</script>

{#if lines.length > 0}
  <Section title="Latest lines" card>
    {#snippet tools()}
      <Button small onclick={() => setQuery({ tab: "logs" })}>Show all lines</Button>
    {/snippet}
    <div>
      {#each lines as { at, node, seq, text } ([at, node, seq].join("-"))}
        <p>
          <time class="quiet" title={formatDateTime(at)}>{timeOfDay(at)}</time>
          <span class="clip"><AnsiText {text} /></span>
        </p>
      {/each}
    </div>
  </Section>
{/if}

<style>
  div {
    min-width: 0;
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-small);
    background: var(--color-sunken);
  }

  p {
    display: flex;
    gap: var(--space-3);
    font: var(--weight-normal) var(--text-tiny) / var(--line-tight) var(--font-code);
    font-variant-ligatures: none;
  }

  time {
    flex: none;
  }
</style>
