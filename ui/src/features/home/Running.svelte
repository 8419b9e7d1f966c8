<!-- @component Agents and jobs that a computer runs. -->
<script lang="ts">
  import Play from "@lucide/svelte/icons/play";

  import { pluralize } from "$lib/format/number";
  import type { AgentView } from "$lib/ipc/bindings";
  import { maps } from "$lib/state/maps.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  import AgentChip from "./AgentChip.svelte";
  import Chip from "./Chip.svelte";
  import More from "./More.svelte";
  import { mostImportant, rowLimit } from "./picture";
  import type { Scene } from "./scene";

  type Props = { node: string; agents: readonly AgentView[]; scene: Scene };
  const { node, agents, scene }: Props = $props();

  const MAX_AGENTS = 12;
  const MAX_MAPS = 2;

  let isOpen = $state(false);
  const running = $derived(maps.rows.filter((map) => (map.running[node] ?? 0) > 0));
  const agentLimit = $derived(rowLimit(agents.length, MAX_AGENTS));
  const mapLimit = $derived(rowLimit(running.length, MAX_MAPS));
  const shownAgents = $derived(
    mostImportant(agents, isOpen ? Infinity : agentLimit, ({ id }) => scene.moves.has(id)),
  );
</script>

{#if agents.length + running.length > 0}
  <ul aria-label="Running">
    {#each shownAgents as agent (agent.id)}<AgentChip {agent} {scene} />{/each}
    {#each isOpen ? running : running.slice(0, mapLimit) as map, i (i)}
      <Chip
        name={map.name}
        href={pageHref("jobs")}
        figure={pluralize(map.running[node] ?? 0, "job")}
        look="plain"
        mark={{ tone: "active", label: "Running" }}><Play aria-hidden="true" /></Chip
      >
    {/each}
  </ul>
  <More hidden={agents.length - agentLimit + running.length - mapLimit} bind:isOpen />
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
