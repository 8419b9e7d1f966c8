<!-- @component Results of commands, shown for a few seconds. -->
<script lang="ts">
  import X from "@lucide/svelte/icons/x";

  import { plainText } from "$design/ansi";
  import Button from "$design/Button.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { dismiss, NOTICE_LABELS, notices } from "$lib/state/notices.svelte";
</script>

<ol aria-live="polite" aria-label="Notices">
  {#each notices() as notice (notice.id)}
    <li>
      <StatusMark tone={notice.tone} label={NOTICE_LABELS[notice.tone]} bare />
      <span class="text">{plainText(notice.text)}</span>
      {#if notice.undo}
        <Button
          small
          onclick={() => {
            dismiss(notice.id);
            notice.undo?.();
          }}
        >
          Undo
        </Button>
      {/if}
      <Button look="icon" small aria-label="Dismiss" onclick={() => dismiss(notice.id)}>
        <X />
      </Button>
    </li>
  {/each}
</ol>

<style>
  ol {
    position: fixed;
    right: var(--space-4);
    bottom: var(--space-4);
    z-index: var(--layer-notice);
    display: grid;
    gap: var(--space-2);
    width: min(var(--size-inspector), calc(100vw - var(--space-8)));
    pointer-events: none;
  }

  li {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    padding: var(--space-2) var(--space-2) var(--space-2) var(--space-3);
    border: var(--border-thin) solid var(--color-line-strong);
    border-radius: var(--radius-card);
    background: var(--color-raised);
    box-shadow: var(--shadow-raised);
    pointer-events: auto;
  }

  .text {
    flex: 1;
    overflow-wrap: anywhere;
  }

  @media (width < 640px) {
    ol {
      bottom: calc(var(--size-tabs) + var(--space-4));
    }
  }
</style>
