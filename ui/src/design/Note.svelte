<!-- @component Paragraph with a status mark. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import StatusMark from "./StatusMark.svelte";
  import type { Tone } from "./tone";

  type Props = { tone: Tone; children: Snippet };
  const { tone, children }: Props = $props();

  const LABELS = {
    ok: "OK",
    active: "To do",
    moving: "In progress",
    idle: "Note",
    warn: "Warning",
    bad: "Error",
  } as const satisfies Record<Tone, string>;
</script>

<p>
  <StatusMark {tone} label={LABELS[tone]} bare />
  <span>{@render children()}</span>
</p>

<style>
  p {
    display: grid;
    grid-template-columns: max-content minmax(0, 1fr);
    align-items: baseline;
    gap: var(--space-2);
    overflow-wrap: anywhere;
  }

  p :global(a) {
    text-decoration: underline;
  }
</style>
