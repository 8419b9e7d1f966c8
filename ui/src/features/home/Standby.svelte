<!-- @component Agents that a computer is ready to take over, with the age of its snapshots. -->
<script lang="ts">
  import ShieldCheck from "@lucide/svelte/icons/shield-check";

  import { coarseSpan } from "$lib/format/time";
  import type { AgentView } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";

  import Chip from "./Chip.svelte";
  import More from "./More.svelte";
  import { mostImportant, rowLimit } from "./picture";
  import type { Scene } from "./scene";

  type Props = { agents: readonly AgentView[]; scene: Scene };
  const { agents, scene }: Props = $props();

  const MAX_AGENTS = 3;

  const id = $props.id();
  let isOpen = $state(false);
  const limit = $derived(rowLimit(agents.length, MAX_AGENTS));
  const isPointed = ({ node }: AgentView) => node === scene.pointed;
  const hasSnapshot = ({ takeover }: AgentView) => takeover?.snapshot_at !== undefined;

  function describe({ takeover, node }: AgentView): string {
    const takenAt = takeover?.snapshot_at;
    if (takenAt === undefined) return `from ${cluster.nodeName(node ?? "")}`;
    return `snapshot ${coarseSpan(now() - takenAt)} old`;
  }
</script>

<div>
  <p {id} class="quiet">Ready to take over</p>
  <ul aria-labelledby={id}>
    {#each mostImportant(agents, isOpen ? Infinity : limit, hasSnapshot) as agent (agent.id)}
      <Chip
        name={agent.id}
        figure={describe(agent)}
        look={isPointed(agent) ? "dashed-lit" : "dashed"}
        data-row="standby {agent.id}"><ShieldCheck aria-hidden="true" /></Chip
      >
    {/each}
  </ul>
  <More hidden={agents.length - limit} bind:isOpen />
</div>

<style>
  div,
  ul {
    display: grid;
    gap: var(--size-meter);
  }

  div {
    margin-top: auto;
  }

  p {
    font-size: var(--text-tiny);
    line-height: var(--line-tight);
  }
</style>
