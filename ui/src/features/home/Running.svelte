<!-- @component Agents and jobs that a computer runs. -->
<script lang="ts">
  import Play from "@lucide/svelte/icons/play";

  import { pluralize } from "$lib/format/number";
  import type { AgentView } from "$lib/ipc/bindings";
  import { batches } from "$lib/state/batches.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  import AgentChip from "./AgentChip.svelte";
  import Chip from "./Chip.svelte";
  import More from "./More.svelte";
  import { mostImportant, rowLimit } from "./picture";
  import type { Scene } from "./scene";

  type Props = { node: string; agents: readonly AgentView[]; scene: Scene };
  const { node, agents, scene }: Props = $props();

  const MAX_AGENTS = 6;
  const MAX_BATCHES = 2;

  let isOpen = $state(false);
  const running = $derived(batches.rows.filter((batch) => (batch.running[node] ?? 0) > 0));
  const agentLimit = $derived(rowLimit(agents.length, MAX_AGENTS));
  const batchLimit = $derived(rowLimit(running.length, MAX_BATCHES));
  const shownAgents = $derived(
    mostImportant(agents, isOpen ? Infinity : agentLimit, ({ id }) => scene.moves.has(id)),
  );
</script>

{#if agents.length + running.length > 0}
  <ul aria-label="Running">
    {#each shownAgents as agent (agent.id)}<AgentChip {agent} {scene} />{/each}
    {#each isOpen ? running : running.slice(0, batchLimit) as batch, i (i)}
      <Chip
        name={batch.name}
        href={pageHref("jobs")}
        figure={pluralize(batch.running[node] ?? 0, "job")}
        look="plain"
        mark={{ tone: "active", label: "Running" }}><Play aria-hidden="true" /></Chip
      >
    {/each}
  </ul>
  <More hidden={agents.length - agentLimit + running.length - batchLimit} bind:isOpen />
{:else if scene.canMove}
  <p class="quiet">Nothing runs here. Drag an agent onto this card.</p>
{:else}
  <p class="quiet">Nothing runs here.</p>
{/if}

<style>
  ul {
    display: grid;
    gap: var(--size-meter);
  }

  p {
    padding: var(--space-3) var(--space-2);
    font-size: var(--text-small);
    text-align: center;
    text-wrap: balance;
  }
</style>
