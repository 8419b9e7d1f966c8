<!-- @component Explanation of a chart, behind a question mark. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import CircleQuestionMark from "@lucide/svelte/icons/circle-question-mark";

  import Button from "./Button.svelte";
  import Popover from "./Popover.svelte";

  type Props = {
    /** Name of the chart, as in "Explain the map". */
    about: string;
    children: Snippet;
  };
  const { about, children }: Props = $props();
</script>

<Popover label="Explanation of {about}">
  {#snippet trigger({ open, opened })}
    <Button
      look="icon"
      small
      aria-label="Explain {about}"
      title="Explain {about}"
      aria-haspopup="dialog"
      aria-expanded={opened}
      onclick={open}
    >
      <CircleQuestionMark aria-hidden="true" />
    </Button>
  {/snippet}
  {#snippet body()}<div>{@render children()}</div>{/snippet}
</Popover>

<style>
  div {
    display: grid;
    gap: var(--space-2);
  }
</style>
