<!-- @component Changes that are queued on this node until a majority is reachable. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { describeValue } from "$lib/format/setting";
  import { countdown } from "$lib/format/time";
  import type { PendingChange } from "$lib/ipc/bindings";
  import { settings } from "$lib/state/settings.svelte";

  type Props = {
    pending: readonly PendingChange[];
    now: number;
    onwithdraw: (id: string) => unknown;
  };
  const { pending, now, onwithdraw }: Props = $props();

  /** Words a change of one setting, `key=value`, by its title. Other changes keep the node's text. */
  function describe(change: string): string {
    const [, key = "", value = ""] = /^([\w.]+)=(\S+)$/u.exec(change) ?? [];
    const setting = settings.get(key);
    if (setting === undefined) return change;
    const isAmount = setting.kind.kind === "count" || setting.kind.kind === "duration";
    return `${setting.title}: ${isAmount ? describeValue(setting.kind, value) : value}`;
  }
</script>

<ol>
  {#each pending as { id, change, expires } (id)}
    {const text = $derived(describe(change))}
    <li>
      <span class="change">{text}</span>
      <span class="number quiet">{countdown(expires, now)} left</span>
      <Button small look="ghost" aria-label="Cancel {text}" onclick={() => onwithdraw(id)}>
        Cancel
      </Button>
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

  .change {
    overflow-wrap: anywhere;
  }
</style>
