<!-- @component Agents that run on no computer: waiting agents first, then stopped agents. -->
<script lang="ts">
  import type { AgentView } from "$lib/ipc/bindings";

  import AgentChip from "./AgentChip.svelte";
  import More from "./More.svelte";
  import { mostImportant, rowLimit } from "./picture";
  import type { Scene } from "./scene";

  type Props = { agents: readonly AgentView[]; scene: Scene };
  const { agents, scene }: Props = $props();

  const MAX_AGENTS = 6;

  const id = $props.id();
  let isOpen = $state(false);
  const limit = $derived(rowLimit(agents.length, MAX_AGENTS));
</script>

<section aria-labelledby={id}>
  <h2 {id} class="quiet">Not running</h2>
  <ul>
    {#each mostImportant(agents, isOpen ? Infinity : limit) as agent (agent.id)}
      <AgentChip {agent} {scene} />
    {/each}
  </ul>
  <More hidden={agents.length - limit} bind:isOpen />
</section>

<style>
  section,
  ul {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--size-meter) var(--space-3);
  }

  section {
    padding: var(--space-2) var(--space-3);
    border: var(--border-thin) dashed var(--color-line-strong);
    border-radius: var(--radius-panel);
  }

  ul {
    flex: 1 1 var(--size-card);
    column-gap: var(--size-meter);
  }
</style>
