<!-- @component Copies of models between computers, each with its progress. -->
<script lang="ts">
  import Bar from "$design/Bar.svelte";
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Copy from "$design/Copy.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { copyMark, isPending } from "$lib/format/copy";
  import type { ModelCopyView } from "$lib/ipc/bindings";

  type Props = {
    copies: readonly ModelCopyView[];
    nodeName: (id: string) => string;
    /** Reason why copies cannot be cancelled. */
    reason: string | null;
    oncancel: (copy: ModelCopyView) => Promise<void>;
  };
  const { copies, nodeName, reason, oncancel }: Props = $props();
</script>

<ul>
  {#each copies as copy (`${copy.to} ${copy.model}`)}
    {@const mark = copyMark(copy)}
    <li>
      <div class="head">
        <StatusMark {...mark} bare />
        <span class="title">
          <strong>{copy.model}</strong> from {nodeName(copy.from)} to {nodeName(copy.to)}
        </span>
        {#if copy.state === "done"}
          <Button small {reason} onclick={() => oncancel(copy)}>Dismiss</Button>
        {:else}
          <Confirm
            action="Cancel the copy"
            keep="Keep it"
            sentence="Stops copying the model to {nodeName(copy.to)}. A later copy may start over."
            {reason}
            onconfirm={() => oncancel(copy)}>Cancel…</Confirm
          >
        {/if}
      </div>
      {#if isPending(copy)}
        <Bar share={(100 * copy.done_bytes) / Math.max(1, copy.total_bytes)} />
      {/if}
      <p class="quiet">
        {mark.label}{#if copy.state === "failed"}. Copy the model again to continue.{/if}
      </p>
      {#if copy.path !== null}
        <p><code>{copy.path}</code> <Copy text={copy.path} what="the path" /></p>
      {/if}
    </li>
  {/each}
</ul>

<style>
  ul,
  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  li {
    gap: var(--space-1);
    overflow-wrap: anywhere;
  }

  .head {
    display: flex;
    align-items: center;
    gap: var(--space-2);
  }

  .title {
    flex: 1;
  }

  p {
    font-size: var(--text-small);
  }
</style>
