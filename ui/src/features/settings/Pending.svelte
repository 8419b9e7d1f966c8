<!-- @component Changes that are queued on this node until a majority is reachable. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { countdown } from "$lib/format/time";
  import type { PendingChange } from "$lib/ipc/bindings";

  type Props = {
    pending: readonly PendingChange[];
    now: number;
    onwithdraw: (id: string) => unknown;
  };
  const { pending, now, onwithdraw }: Props = $props();
</script>

<ol>
  {#each pending as { id, change, expires } (id)}
    <li>
      <code>{change}</code>
      <span class="number quiet">{countdown(expires, now)} left</span>
      <Button small look="ghost" aria-label="Cancel {change}" onclick={() => onwithdraw(id)}
        >Cancel</Button
      >
    </li>
  {/each}
</ol>

<style>
  ol {
    display: grid;
    gap: var(--space-1);
  }

  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto auto;
    align-items: center;
    gap: var(--space-3);
  }

  code {
    overflow-wrap: anywhere;
  }
</style>
