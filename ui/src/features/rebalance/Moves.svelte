<!-- @component Planned moves in order: agent, source, target, reason and result. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { MOVE_STATES } from "$lib/format/plan";
  import { pluralize } from "$lib/format/number";
  import type { PlannedMove, PlannedMoveView } from "$lib/ipc/bindings";
  import { agentHref } from "$lib/state/route.svelte";

  type Props = {
    label: string;
    moves: readonly (PlannedMove | PlannedMoveView)[];
    /** True if pending moves will never start. */
    over?: boolean;
    nodeName: (id: string) => string;
  };
  const { label, moves, over = false, nodeName }: Props = $props();

  /** Number of moves shown at first. */
  const INITIAL_MOVES = 20;

  let showsAll = $state(false);
  const visibleMoves = $derived(showsAll ? moves : moves.slice(0, INITIAL_MOVES));

  function markOf(move: PlannedMove | PlannedMoveView) {
    if (!("state" in move)) return null;
    if (over && move.state === "waiting") return { tone: "idle", label: "Not started" } as const;
    return MOVE_STATES[move.state];
  }
</script>

<ol aria-label={label}>
  {#each visibleMoves as move (move.name)}
    {const mark = $derived(markOf(move))}
    <li>
      <p class="line">
        <a class="clip" href={agentHref(move.name)}>{move.name}</a>
        {#if mark}<span class="mark"><StatusMark {...mark} /></span>{/if}
      </p>
      <p class="way">
        {nodeName(move.from)} <span aria-hidden="true">→</span><span class="unseen">to</span>
        {nodeName(move.to)}
      </p>
      {#if "state" in move && move.error}
        <p class="failed">{move.error}</p>
      {:else if mark === null}
        <p class="quiet">{move.reason}</p>
      {/if}
    </li>
  {/each}
</ol>
{#if visibleMoves.length < moves.length}
  <Button small look="ghost" onclick={() => (showsAll = true)}>
    Show {pluralize(moves.length - INITIAL_MOVES, "more move")}
  </Button>
{/if}

<style>
  ol {
    font-size: var(--text-small);
  }

  li {
    padding: var(--space-1) 0;
    border-bottom: var(--border-thin) solid var(--color-line);
  }

  .line {
    display: flex;
    align-items: baseline;
    gap: var(--space-3);
    min-width: 0;
    font-weight: var(--weight-medium);
  }

  .mark {
    flex: none;
    margin-left: auto;
    font-weight: var(--weight-normal);
  }

  .way {
    overflow-wrap: anywhere;
  }

  .failed {
    color: var(--color-text-bad);
  }
</style>
