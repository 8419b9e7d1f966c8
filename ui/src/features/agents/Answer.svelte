<!-- @component Response to a call: value, node and latency, or the error and its traceback. -->
<script lang="ts">
  import { agentErrorOf } from "$lib/format/fault";
  import { formatMicros } from "$lib/format/number";
  import type { callAgent } from "$lib/state/commands";

  type Props = {
    call: string;
    result: Awaited<ReturnType<typeof callAgent>>;
    nodeName: (id: string) => string;
  };
  const { call, result, nodeName }: Props = $props();

  const formatValue = (value: unknown): string =>
    typeof value === "string" ? value : JSON.stringify(value, null, 2);
</script>

{#if result.ok}
  <p class="from quiet">
    <code>{call}</code> answered by {nodeName(result.value.node)} in
    <span class="number">{formatMicros(result.value.duration_us)}</span>
  </p>
  <pre>{formatValue(result.value.value)}</pre>
{:else}
  {const error = $derived(agentErrorOf(result.fault))}
  <p class="from fault"><code>{call}</code> failed: {error?.message ?? result.text}</p>
  {#if error?.traceback}<pre class="traceback">{error.traceback}</pre>{/if}
{/if}

<style>
  .from {
    margin-top: var(--space-3);
    font-size: var(--text-small);
  }

  .fault {
    color: var(--color-text-bad);
  }

  pre {
    max-height: var(--size-pane);
    margin-top: var(--space-1);
    padding: var(--space-2) var(--space-3);
    overflow: auto;
    border-left: var(--size-stripe) solid var(--color-status-ok);
    border-radius: var(--radius-small);
    background: var(--color-sunken);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }

  .traceback {
    max-height: none;
    border-left-color: var(--color-status-bad);
  }
</style>
