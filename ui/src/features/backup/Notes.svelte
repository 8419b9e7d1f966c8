<!-- @component Sentences of the node, each with a mark; nothing without any. -->
<script lang="ts">
  import Note from "$design/Note.svelte";
  import { asSentence } from "$lib/format/map";

  type Props = { tone: "idle" | "warn" | "bad"; notes: readonly (string | null | undefined)[] };
  const { tone, notes }: Props = $props();

  const sentences = $derived(new Set(notes.filter((note) => typeof note === "string")));
</script>

{#each sentences as sentence (sentence)}
  <Note {tone}>{asSentence(sentence)}</Note>
{/each}
