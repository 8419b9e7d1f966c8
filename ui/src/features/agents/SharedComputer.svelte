<!-- @component Warning for a service whose running copies all share one computer. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { statusOf } from "$lib/format/agent";
  import type { AgentView, CandidateView } from "$lib/ipc/bindings";
  import { explainAgent, moveAgent } from "$lib/state/commands";

  type Props = {
    copies: readonly AgentView[];
    /** Number of computers that are on. */
    computers: number;
    nodeName: (id: string) => string;
    reason: string | null;
    onconnect: () => void;
  };
  const { copies, computers, nodeName, reason, onconnect }: Props = $props();

  let target = $state.raw<CandidateView>();

  const running = $derived(copies.filter((copy) => statusOf(copy) === "running"));
  const host = $derived(
    running.length > 1 && new Set(running.map(({ node }) => node)).size === 1
      ? (running[0]?.node ?? null)
      : null,
  );
  const lastCopy = $derived(running.at(-1)?.id);
  const computerCount = $derived(computers);

  $effect(() => {
    target = undefined;
    if (host === null || lastCopy === undefined || computerCount < 2) return;
    let isCurrent = true;
    void explainAgent(lastCopy).then((result) => {
      if (!isCurrent || !result.ok) return;
      target = result.value.candidates.find(({ hosts, score }) => !hosts && score !== null);
    });
    return () => (isCurrent = false);
  });
</script>

{#if host !== null}
  <div>
    <p>
      <StatusMark tone="warn" label="Warning" bare />
      <span>
        All running copies are on {nodeName(host)}. If that computer fails, the service is
        interrupted.
      </span>
    </p>
    {#if target && lastCopy !== undefined}
      {const { node, name } = $derived(target)}
      <Button small {reason} onclick={() => moveAgent(lastCopy, node)}>
        Move a copy to {name}
      </Button>
    {:else if computers < 2}
      <Button small onclick={onconnect}>Connect a computer</Button>
    {/if}
  </div>
{/if}

<style>
  div {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-2);
  }

  p {
    display: flex;
    align-items: baseline;
    gap: var(--space-2);
  }
</style>
