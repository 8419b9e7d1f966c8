<!-- @component Button with a confirmation popover that states the effect of the action. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Button from "./Button.svelte";
  import CommandLine from "./CommandLine.svelte";
  import Popover from "./Popover.svelte";

  type Props = {
    action: string;
    sentence: string;
    /** Name of the button for screen readers, if its text is not enough. */
    label?: string;
    /** Label of the cancel button. */
    keep?: string;
    look?: "plain" | "primary";
    reason?: string | null | undefined;
    /** Equivalent command line. */
    line?: string | undefined;
    onconfirm: () => unknown;
    children: Snippet;
  };
  const {
    action,
    sentence,
    label,
    keep = "Cancel",
    look = "plain",
    reason,
    line,
    onconfirm,
    children,
  }: Props = $props();
</script>

<Popover label={action}>
  {#snippet trigger({ open, opened })}
    <Button
      small
      {look}
      {reason}
      aria-label={label}
      aria-haspopup="dialog"
      aria-expanded={opened}
      onclick={open}
    >
      {@render children()}
    </Button>
  {/snippet}
  {#snippet body({ close })}
    <p class="sentence">{sentence}</p>
    <div class="row">
      <Button data-first onclick={close}>{keep}</Button>
      <Button
        look="primary"
        onclick={() => {
          close();
          onconfirm();
        }}
      >
        {action}
      </Button>
    </div>
    {#if line !== undefined}<div class="line"><CommandLine {line} /></div>{/if}
  {/snippet}
</Popover>

<style>
  .sentence {
    margin-bottom: var(--space-3);
    color: var(--color-text-soft);
  }

  .row {
    display: flex;
    justify-content: flex-end;
    gap: var(--space-2);
  }

  .line {
    margin-top: var(--space-3);
  }
</style>
