<!-- @component Outlines of the agents that recently left a computer. -->
<script lang="ts">
  import { pluralize } from "$lib/format/number";
  import { cluster } from "$lib/state/cluster.svelte";

  import Chip from "./Chip.svelte";
  import { describeMove, type Move } from "./moves";
  import { rowLimit } from "./picture";
  import type { Scene } from "./scene";

  type Props = { moves: readonly Move[]; scene: Scene };
  const { moves, scene }: Props = $props();

  const MAX_GHOSTS = 4;

  const limit = $derived(rowLimit(moves.length, MAX_GHOSTS));
</script>

<div>
  <p class="quiet" aria-hidden="true">Moved away</p>
  <ul aria-label="Moved away">
    {#each moves.slice(0, limit) as move (move.name)}
      {const agent = $derived(cluster.agent(move.name))}
      <Chip
        name={move.name}
        figure={describeMove(move)}
        look="dashed"
        data-row="ghost {move.name}"
        title="Runs on {cluster.nodeName(move.to)} now"
      >
        {#if agent}{@render scene.icon(agent, true)}{/if}
      </Chip>
    {/each}
    {#if moves.length > limit}
      <li class="quiet">and {pluralize(moves.length - limit, "more agent")}</li>
    {/if}
  </ul>
</div>

<style>
  div,
  ul {
    display: grid;
    gap: var(--size-meter);
  }

  p {
    font-size: var(--text-tiny);
    line-height: var(--line-tight);
  }

  li {
    padding: 0 var(--space-2);
    font-size: var(--text-small);
  }
</style>
