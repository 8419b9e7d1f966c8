<!-- @component Output of a program with its colors, and without other control sequences. -->
<script lang="ts">
  import { ansiSpans } from "./ansi";

  type Props = { text: string };
  const { text }: Props = $props();
</script>

{#each ansiSpans(text) as span, index (index)}{#if span.classes.length === 0}{span.text}{:else}<span
      class={span.classes}
    >
      {span.text}
    </span>{/if}{/each}

<style>
  .dim {
    color: var(--color-text-quiet);
  }

  .red {
    color: var(--color-text-bad);
  }

  .yellow {
    color: var(--color-text-yellow);
  }

  .green {
    color: var(--color-text-ok);
  }

  .cyan {
    color: var(--color-text-cyan);
  }

  .blue {
    color: var(--color-link);
  }

  .magenta {
    color: var(--color-status-moving);
  }

  .bold {
    font-weight: var(--weight-medium);
  }

  .italic {
    font-style: italic;
  }

  .underline {
    text-decoration: underline;
  }

  .strikethrough {
    text-decoration: line-through;
  }
</style>
