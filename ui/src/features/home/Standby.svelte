<!-- @component Agents that a computer is ready to take over. -->
<script lang="ts">
  import ShieldCheck from "@lucide/svelte/icons/shield-check";

  import { pluralize } from "$lib/format/number";
  import type { AgentView } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";

  import Chip from "./Chip.svelte";
  import { mostImportant } from "./picture";
  import type { Scene } from "./scene";

  type Props = { agents: readonly AgentView[]; scene: Scene };
  const { agents, scene }: Props = $props();

  let isOpen = $state(false);
  const isPointed = ({ node }: AgentView) => node === scene.pointed;
  const hasSnapshot = ({ takeover }: AgentView) => takeover?.has_copy === true;

  function describe({ takeover, node, replication }: AgentView): string {
    if (replication?.state === "in_sync") return "in sync";

    return takeover?.has_copy ? "has a copy" : `from ${cluster.nodeName(node ?? "")}`;
  }
</script>

<details bind:open={isOpen}>
  <summary class="quiet">
    {pluralize(agents.length, "agent")}
    {agents.length === 1 ? "moves here if its" : "move here if their"} computer fails
  </summary>
  <ul aria-label="Ready to take over">
    {#each isOpen ? mostImportant(agents, Infinity, hasSnapshot) : [] as agent (agent.id)}
      <Chip
        name={agent.id}
        figure={describe(agent)}
        look={isPointed(agent) ? "dashed-lit" : "dashed"}
        data-row="standby {agent.id}"
      >
        <ShieldCheck aria-hidden="true" />
      </Chip>
    {/each}
  </ul>
</details>

<style>
  ul {
    display: grid;
    gap: var(--size-meter);
  }

  details {
    margin-top: auto;
  }

  summary {
    padding-block: var(--space-1);
    cursor: pointer;
    font-size: var(--text-tiny);
    line-height: var(--line-tight);
  }
</style>
