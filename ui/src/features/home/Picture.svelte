<!-- @component Live picture of the cluster: a card for each computer, or tiles beside a single card. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import { MediaQuery } from "svelte/reactivity";

  import type { EventView, NodeView } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { followStrips, recentStrips } from "$lib/state/availability.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";

  import ComputerCard from "./ComputerCard.svelte";
  import ComputerTile from "./ComputerTile.svelte";
  import { Drag } from "./drag.svelte";
  import { travel } from "./elements";
  import Lines from "./Lines.svelte";
  import MoveDialog from "./MoveDialog.svelte";
  import { MoveTracker } from "./moves";
  import Nowhere from "./Nowhere.svelte";
  import {
    brokenLinks,
    columnCount,
    connectionsOf,
    placeAgents,
    tally,
    type Tally,
  } from "./picture";
  import type { Scene } from "./scene";

  type Props = {
    /** Events of recent moves, newest first. */
    moveEvents: readonly EventView[];
    /** `true` while a problem about a lost computer stands above the picture. */
    hasOutage: boolean;
    icon: Scene["icon"];
    uptime: Scene["uptime"];
    /** Replaces the list of agents in the card of this computer. */
    invitation: Snippet | undefined;
    onadopt: () => void;
  };
  const { moveEvents, hasOutage, icon, uptime, invitation, onadopt }: Props = $props();

  /** Maximum number of computers that are drawn as cards: two rows on a desktop. */
  const MAX_CARDS = 8;
  /** Minimum width of a card with its gap, in pixels. Two figures fit side by side. */
  const CARD_WIDTH = 284;
  /** Number of agents from which a card takes a whole row, and shows them side by side. */
  const WIDE_FROM = 8;
  /** Number of agents up to which their uptime is polled. One report covers them all. */
  const MAX_STRIPS = 500;
  /** Maximum age of a move that is animated. Older moves precede the opening of the page. */
  const TRAVEL_MAX_AGE_MS = 3_000;
  /** Time in which the computers may still disagree about a lost computer. */
  const SETTLE_MS = 15_000;

  let grid = $state<HTMLElement>();
  let width = $state(0);
  let pointedNode = $state<string>();
  let openedNode = $state<string>();
  let pendingMove = $state.raw<{ name: string; to: string }>();

  const phone = new MediaQuery("(width < 640px)");
  const tracker = new MoveTracker();
  const drag = new Drag((name, to) => (pendingMove = { name, to }));
  /** Destination of the last animated move, by agent. */
  const travelled = new Map<string, string>();

  const placements = $derived(placeAgents(cluster.agents, cluster.nodes));
  const moves = $derived(tracker.update(cluster.agents, moveEvents, now()));
  const isSettling = $derived(
    !cluster.cutOff &&
      cluster.nodes.some(
        ({ state, since }) =>
          (state === "down" || state === "suspect") && now() - since < SETTLE_MS,
      ),
  );
  const broken = $derived(isSettling ? [] : brokenLinks(cluster.nodes, cluster.cutOff));
  /** Below the problem of a lost computer, a phone's first screen has room only for tiles. */
  const isCramped = $derived(hasOutage && phone.current);
  const hasTiles = $derived(isCramped || cluster.nodes.length > MAX_CARDS);
  /** The text changes seldom, so most frames of the agents reach no tile. */
  const talliesText = $derived(JSON.stringify(tally(placements, broken)));
  const tallies = $derived(JSON.parse(talliesText) as Record<string, Tally>);
  const opened = $derived(cluster.nodeById.get(openedNode ?? "") ?? cluster.self);
  const openedId = $derived(opened?.id);
  const dragged = $derived(drag.current?.name);
  const dropTarget = $derived(drag.current?.over);
  const pointed = $derived(dragged === undefined && !cluster.alone ? pointedNode : undefined);
  const canMove = $derived(adminReason() === null && placements.byNode.size > 1);
  const connections = $derived(hasTiles ? [] : connectionsOf(placements, moves, broken, pointed));
  const wideNodes = $derived(cluster.nodes.filter(isWide));
  const narrowNodes = $derived(cluster.nodes.filter((node) => !isWide(node)));
  /** The card of a lost computer is narrow, and must stay on the first screen. */
  const orderedNodes = $derived(
    hasOutage ? [...narrowNodes, ...wideNodes] : [...wideNodes, ...narrowNodes],
  );
  const columns = $derived(columnCount(narrowNodes.length, Math.floor(width / CARD_WIDTH)));
  const hasStrips = $derived(cluster.agents.length > 0 && cluster.agents.length <= MAX_STRIPS);

  function isWide({ id }: NodeView): boolean {
    return !hasTiles && (tallies[id]?.agents ?? 0) >= WIDE_FROM;
  }

  const accepts = (host: string | null | undefined, node: string) =>
    node !== host && cluster.nodeById.get(node)?.state === "alive";
  const unlinkedOf = (node: string) =>
    broken.flatMap(([a, b]) => (a === node ? [b] : b === node ? [a] : []));

  function askToMove(name: string) {
    const agent = cluster.agent(name);
    const to =
      agent?.takeover?.node ?? cluster.nodes.find(({ id }) => accepts(agent?.node, id))?.id;
    if (to !== undefined) pendingMove = { name, to };
  }

  const scene: Scene = $derived({
    moves,
    pointed,
    dragged,
    dropTarget,
    canMove,
    isPhone: phone.current,
    range: recentStrips()?.range.label,
    icon,
    uptime,
    showFound: onadopt,
    point: (node) => (pointedNode = node),
    grab: (press, { id, node: host }) => drag.begin(press, id, (node) => accepts(host, node)),
    askToMove,
  });

  $effect(() => (hasStrips ? followStrips() : undefined));
  // The figures of tiles update in turns, a quarter each second.
  $effect(() => cluster.seeNodes(hasTiles && openedId !== undefined ? [openedId] : null));
  $effect(() => {
    for (const name of travelled.keys()) if (!moves.has(name)) travelled.delete(name);
    for (const move of moves.values()) {
      if (travelled.get(move.name) === move.to) continue;
      travelled.set(move.name, move.to);
      if (grid && Date.now() - move.at < TRAVEL_MAX_AGE_MS) travel(grid, move);
    }
  });
</script>

{#snippet card(node: NodeView)}
  <ComputerCard
    {node}
    hosted={placements.byNode.get(node.id)}
    unlinked={unlinkedOf(node.id).map((id) => cluster.nodeName(id))}
    {scene}
    isWide={isWide(node)}
    invitation={node.this ? invitation : undefined}
  />
{/snippet}

<div
  class={[hasTiles ? "many" : "cards", { dragging: dragged, cramped: isCramped }]}
  style:--local-columns={columns}
  bind:this={grid}
  bind:clientWidth={width}
>
  {#if hasTiles}
    <div class="opened">
      {#if opened}{@render card(opened)}{/if}
    </div>
    <div class="tiles">
      {#each cluster.nodes as node (node.id)}
        <ComputerTile
          {node}
          tally={tallies[node.id]}
          look={node.id === openedId ? "open" : node.id === dropTarget ? "target" : "plain"}
          onopen={() => {
            openedNode = node.id;
            grid?.firstElementChild?.scrollIntoView({ block: "nearest" });
          }}
        />
      {/each}
    </div>
  {:else}
    {#each orderedNodes as node (node.id)}{@render card(node)}{/each}
    {#if grid && connections.length > 0}<Lines {grid} {connections} />{/if}
  {/if}
</div>
{#if placements.nowhere.length > 0}<Nowhere agents={placements.nowhere} {scene} />{/if}

{#if drag.current}
  <p class="carried" style:left="{drag.current.x}px" style:top="{drag.current.y}px">
    <strong>{dragged}</strong>
    {dropTarget === undefined ? "" : `to ${cluster.nodeName(dropTarget)}`}
  </p>
{/if}
{#if pendingMove}<MoveDialog {...pendingMove} onclose={() => (pendingMove = undefined)} />{/if}

<style>
  .cards,
  .many {
    position: relative;
    display: grid;
    gap: var(--space-4);
  }

  .cards {
    grid-template-columns: repeat(var(--local-columns), minmax(0, 1fr));
  }

  .many {
    grid-template-columns: var(--size-pop) minmax(0, 1fr);
    align-items: start;
  }

  .opened {
    position: sticky;
    top: 0;
  }

  .tiles {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(var(--size-tile), 1fr));
    gap: var(--space-2);
  }

  .dragging,
  .dragging :global([data-movable]) {
    cursor: grabbing;
  }

  /* The release of a dragged chip is no click on its link. */
  .dragging :global(:is(a, [data-movable] button)) {
    pointer-events: none;
  }

  .carried {
    position: fixed;
    z-index: var(--layer-notice);
    padding: var(--space-2) var(--space-3);
    border: var(--border-thin) solid var(--color-accent);
    border-radius: var(--radius-card);
    background: var(--color-soft-active);
    box-shadow: var(--shadow-raised);
    white-space: nowrap;
    translate: var(--space-2) -50%;
    pointer-events: none;
  }

  @media (width < 640px) {
    .many {
      grid-template-columns: minmax(0, 1fr);
    }

    .opened {
      position: static;
    }

    .cramped .opened {
      order: 1;
    }
  }
</style>
