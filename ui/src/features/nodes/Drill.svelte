<!-- @component Rest of a computer's verdict: what else stops, and the drill that tests it. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { Tone } from "$design/tone";
  import { formatDateMinute } from "$lib/format/time";
  import type { DrillState, NodeView } from "$lib/ipc/bindings";
  import { startDrill } from "$lib/state/commands";
  import { agentHref } from "$lib/state/route.svelte";

  type Props = { node: NodeView; reason: string | null };
  const { node, reason }: Props = $props();

  const STATES = {
    running: { tone: "moving", label: "Drill in progress" },
    passed: { tone: "ok", label: "Drill passed" },
    failed: { tone: "bad", label: "Drill failed" },
  } as const satisfies Record<DrillState, { tone: Tone; label: string }>;

  const warning = $derived(node.verdict?.drill_warning);
</script>

{#each node.verdict?.also_stops ?? [] as sentence (sentence)}
  <p class="quiet">{sentence}</p>
{/each}
{#if node.drill}
  {const { state, started, text, stacks } = $derived(node.drill)}
  <div class="report" role="status">
    <p class="state">
      <StatusMark {...STATES[state]} />
      <span class="quiet">{formatDateMinute(started)}</span>
    </p>
    <details open={state === "failed"}>
      <summary>{text}</summary>
      <ul>
        {#each stacks as [name, result] (name)}
          <li><a href={agentHref(name)}>{name}</a> <span class="quiet">{result}</span></li>
        {/each}
      </ul>
    </details>
  </div>
{/if}
{#if warning !== undefined}
  <div class="start">
    <Confirm
      action="Start the drill"
      sentence={warning}
      line="covey node drill {node.name}"
      {reason}
      onconfirm={() => startDrill(node.id)}
    >
      Run a drill
    </Confirm>
  </div>
{/if}

<style>
  p,
  .start {
    margin-top: var(--space-2);
    overflow-wrap: anywhere;
  }

  .state {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    gap: var(--space-2);
  }

  summary {
    cursor: pointer;
  }

  ul {
    padding-left: var(--space-5);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
</style>
