<!-- @component Banner that marks the page as stale while the node does not respond. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { ago } from "$lib/format/time";
  import { isOnOtherDevice, type LinkState } from "$lib/state/link.svelte";

  type Props = {
    link: LinkState;
    /** Name of the computer; undefined before the first connection. */
    node: string | undefined;
    /** Time of the last frame from the node. */
    updatedAt: number;
    now: number;
    onretry: () => void;
  };
  const { link, node, updatedAt, now, onretry }: Props = $props();

  const seconds = $derived(
    link.kind === "lost" ? Math.max(0, Math.ceil((link.retry_at - now) / 1_000)) : 0,
  );
</script>

{#if link.kind === "lost"}
  <div class="banner" role="alert">
    {#if node === undefined}
      <p><strong>Connecting…</strong> Covey does not answer yet.</p>
    {:else}
      <p><strong>Lost connection to {node}.</strong> This page shows the last known state.</p>
    {/if}
    <span class="number quiet" aria-hidden="true">
      {#if node !== undefined}Last update {ago(updatedAt, now)}.{/if}
      {seconds > 0 ? `Retrying in ${seconds} s` : "Retrying…"}
    </span>
    <Button small onclick={onretry}>Try now</Button>
  </div>
{:else if link.kind === "refused"}
  <div class="banner" role="alert">
    {#if isOnOtherDevice()}
      <p>
        <strong>This device is not paired.</strong>
        On the computer, open Settings, then Devices, and scan a new code.
      </p>
    {:else}
      <p>
        <strong>This browser is not signed in.</strong>
        Run <code>covey open</code> on this computer, or open the Covey app. If another tab is still connected,
        reload this page.
      </p>
    {/if}
  </div>
{/if}

<style>
  .banner {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2) var(--space-4);
    padding: var(--space-2) var(--space-4);
    border-bottom: var(--border-thin) solid var(--color-status-warn);
    background: var(--color-soft-warn);
    color: var(--color-text);
  }

  p {
    flex: 1;
    min-width: var(--size-card);
  }

  .quiet {
    color: var(--color-text-soft);
  }
</style>
