<!-- @component Sentences of the node, each with a mark; nothing without any. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { asSentence } from "$lib/format/map";

  type Props = { tone: "idle" | "warn" | "bad"; notes: readonly (string | null | undefined)[] };
  const { tone, notes }: Props = $props();

  const LABELS = { idle: "Note", warn: "Warning", bad: "Error" };

  const sentences = $derived(new Set(notes.filter((note) => typeof note === "string")));
</script>

{#each sentences as sentence (sentence)}
  <p>
    <StatusMark {tone} label={LABELS[tone]} bare />
    <span>{asSentence(sentence)}</span>
  </p>
{/each}

<style>
  p {
    display: grid;
    grid-template-columns: max-content minmax(0, 1fr);
    align-items: baseline;
    gap: var(--space-2);
    overflow-wrap: anywhere;
  }
</style>
