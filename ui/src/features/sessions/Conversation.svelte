<!-- @component Contributions to a session in order, under the headings of its rounds. -->
<script lang="ts">
  import Markdown from "$design/Markdown.svelte";
  import Speech from "$design/Speech.svelte";
  import type { Turn } from "$lib/format/conversation";
  import { period } from "$lib/format/time";

  type Props = { turns: readonly Turn[]; nodeName: (id: string) => string };
  const { turns, nodeName }: Props = $props();
</script>

<div role="log" aria-label="Conversation" aria-live="off">
  {#each turns as turn, index (index)}
    {#if turn.chapter !== turns[index - 1]?.chapter}<h2>{turn.chapter}</h2>{/if}
    <Speech
      speaker={turn.speaker}
      seat={turn.seat}
      origin={turn.node === null || turn.isPerson ? undefined : `on ${nodeName(turn.node)}`}
      verdict={turn}
      time={turn.state === "unheard"
        ? undefined
        : period(Math.max(1, (turn.endedUs - turn.askedUs) / 1_000))}
    >
      {#if turn.text !== ""}<Markdown text={turn.text} />{/if}
      {#if turn.remark !== ""}<p class="quiet">{turn.remark}</p>{/if}
    </Speech>
  {/each}
</div>

<style>
  div {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  h2 {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }

  h2::after {
    flex: 1;
    border-top: var(--border-thin) solid var(--color-line);
    content: "";
  }

  p {
    font-size: var(--text-small);
  }
</style>
