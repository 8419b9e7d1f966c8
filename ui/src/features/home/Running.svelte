<!-- @component Agents and jobs that a computer runs. -->
<script lang="ts">
  import Play from "@lucide/svelte/icons/play";

  import { pluralize } from "$lib/format/number";
  import type { AgentView, FailoverTargetView, NodeView } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";
  import { tryCommand } from "$lib/state/commands";
  import { maps } from "$lib/state/maps.svelte";
  import { repeat } from "$lib/state/repeat";
  import { pageHref } from "$lib/state/route.svelte";

  import AgentChip from "./AgentChip.svelte";
  import Chip from "./Chip.svelte";
  import More from "./More.svelte";
  import { mostImportant, rowLimit } from "./picture";
  import { continues, describeLoss } from "./protection";
  import type { Scene } from "./scene";

  type Props = { node: NodeView; agents: readonly AgentView[]; scene: Scene };
  const { node, agents, scene }: Props = $props();

  /** Number of agents in a card that is one agent wide. */
  const MAX_AGENTS = 12;
  /** Number of agents in a wider card: all apps of a usual server. */
  const MAX_AGENTS_WIDE = 36;
  /** Number of agents on a phone, where the next computer must not be screens away. */
  const MAX_AGENTS_PHONE = 6;
  const MAX_MAPS = 2;
  /** Width from which agents may lie side by side, in pixels. */
  const WIDE_PX = 320;
  /** Polling interval of the verdicts. A change of their sum is read at once. */
  const POLL_MS = 15_000;

  let isOpen = $state(false);
  let width = $state(0);
  let targets = $state.raw<ReadonlyMap<string, FailoverTargetView>>(new Map());

  const id = $derived(node.id);
  const verdictKey = $derived(
    agents.length === 0 ? null : `${agents.length} ${node.verdict?.text}`,
  );
  /** The node also judges the stopped agents whose data it has. */
  const verdicts = $derived(agents.flatMap((agent) => targets.get(agent.id) ?? []));
  const running = $derived(maps.rows.filter((map) => (map.running[id] ?? 0) > 0));
  const maxAgents = $derived(
    scene.isPhone ? MAX_AGENTS_PHONE : width >= WIDE_PX ? MAX_AGENTS_WIDE : MAX_AGENTS,
  );
  const agentLimit = $derived(rowLimit(agents.length, maxAgents));
  const mapLimit = $derived(rowLimit(running.length, MAX_MAPS));
  const shownAgents = $derived(mostImportant(agents, isOpen ? Infinity : agentLimit, standsOut));
  const hidesOnlyHealthy = $derived(
    running.length === mapLimit && countUnwell(agents) === countUnwell(shownAgents),
  );

  $effect(() => {
    if (verdictKey === null) return undefined;

    const request = { node: id };
    return repeat(
      POLL_MS,
      () => tryCommand("node.what_if", request),
      (result) => {
        targets = new Map(result.ok ? result.value.map((target) => [target.agent, target]) : []);
      },
    );
  });

  function countUnwell(list: readonly AgentView[]): number {
    return list.filter(({ health }) => health !== "healthy").length;
  }

  function standsOut(agent: AgentView): boolean {
    const target = targets.get(agent.id);
    return scene.moves.has(agent.id) || (target !== undefined && !continues(target));
  }
</script>

{#if agents.length + running.length > 0}
  {#if verdicts.length > 0}
    <p class="caption quiet">{describeLoss(node.name, verdicts, (id) => cluster.nodeName(id))}</p>
  {/if}
  <ul aria-label="Running" bind:clientWidth={width}>
    {#each shownAgents as agent (agent.id)}
      <AgentChip {agent} target={targets.get(agent.id)} {scene} />
    {/each}
    {#each isOpen ? running : running.slice(0, mapLimit) as map, i (i)}
      <Chip
        name={map.name}
        href={pageHref("jobs")}
        figure={pluralize(map.running[id] ?? 0, "job")}
        look="plain"
        mark={{ tone: "active", label: "Running" }}
      >
        <Play aria-hidden="true" />
      </Chip>
    {/each}
  </ul>
  <div class="foot">
    <More
      hidden={agents.length - agentLimit + running.length - mapLimit}
      note={hidesOnlyHealthy ? "all healthy" : undefined}
      bind:isOpen
    />
    {#if agents.length > 0 && scene.range !== undefined}
      <span class="legend quiet">Strips: uptime, last {scene.range}</span>
    {/if}
  </div>
{:else if scene.canMove}
  <p class="empty quiet">No agent runs here. Drag one onto this card.</p>
{:else}
  <p class="empty quiet">No agent runs here.</p>
{/if}

<style>
  ul {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(100%, var(--size-card)), 1fr));
    gap: var(--size-meter);
  }

  /* On a phone, two agents share a row and show no figures. An exception has a row for its words. */
  @media (width < 640px) {
    ul {
      grid-auto-flow: dense;
      grid-template-columns: repeat(2, minmax(0, 1fr));
      font-size: var(--text-small);
    }

    ul > :global(:is([data-exception], .lit, :only-child, :not([data-row]))) {
      grid-column: 1 / -1;
    }

    ul > :global([data-row]:not([data-exception], .lit, :only-child) :is(.share, .figure)) {
      display: none;
    }
  }

  .caption {
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  .foot {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
  }

  .legend {
    margin-left: auto;
    font-size: var(--text-tiny);
  }

  .empty {
    padding: var(--space-3) var(--space-2);
    font-size: var(--text-small);
    text-align: center;
    text-wrap: balance;
  }
</style>
