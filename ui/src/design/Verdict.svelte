<!-- @component Card with a status, and the sentence that states a result or the progress. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import StatusMark from "./StatusMark.svelte";
  import type { Tone } from "./tone";

  type Props = { tone: Tone; label: string; sentence: string; children?: Snippet };
  const { tone, label, sentence, children }: Props = $props();
</script>

<section aria-label="Result" style:--local-tone="var(--color-status-{tone})">
  <StatusMark {tone} {label} />
  <p>{sentence}</p>
  {@render children?.()}
</section>

<style>
  section {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-2);
    padding: var(--space-3) var(--space-4) var(--space-4);
    border: var(--border-thin) solid color-mix(in srgb, var(--local-tone) 40%, var(--color-line));
    border-radius: var(--radius-card);
    background: color-mix(in srgb, var(--local-tone) 5%, var(--color-surface));
  }

  p {
    font-size: var(--text-lead);
    font-weight: var(--weight-strong);
    line-height: var(--line-lead);
    overflow-wrap: anywhere;
  }
</style>
