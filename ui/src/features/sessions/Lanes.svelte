<!-- @component One lane per participant with the time of each answer, and a slider for a replay. -->
<script lang="ts">
  import { seatColour } from "$design/seats";
  import type { Turn } from "$lib/format/conversation";
  import { percentOf } from "$lib/format/session";
  import { groupBy } from "$lib/format/text";
  import { period } from "$lib/format/time";

  type Props = {
    turns: readonly Turn[];
    /** Duration of the session so far, in microseconds. */
    totalUs: number;
    /** Number of turns that the replay shows; undefined follows the newest. */
    shownTurns: number | undefined;
  };
  let { turns, totalUs, shownTurns = $bindable() }: Props = $props();

  const lanes = $derived([
    ...groupBy(
      turns.toSorted((a, b) => a.seat - b.seat),
      ({ agent }) => agent,
    ),
  ]);
  const endUs = $derived(Math.max(1_000, totalUs, ...turns.map(({ endedUs }) => endedUs)));
  const shown = $derived(shownTurns ?? turns.length);
  const describe = ({ label, askedUs, endedUs }: Turn): string =>
    `${label}, ${period(Math.max(1, (endedUs - askedUs) / 1_000))}`;
</script>

<div class="lanes">
  {#each lanes as [agent, own] (agent)}
    {const speaker = $derived(own[0].speaker)}
    <span class="clip" title={speaker} aria-hidden="true">{speaker}</span>
    <div class="lane" role="img" aria-label="{speaker}: {own.map(describe).join('; ')}">
      {#each own as turn, index (index)}
        <span
          class={["turn", { open: turn.state !== "answered", later: turns.indexOf(turn) >= shown }]}
          title={describe(turn)}
          style:--local-seat={turn.state === "failed"
            ? "var(--color-status-bad)"
            : seatColour(turn.seat)}
          style:--local-from="{percentOf(turn.askedUs, endUs)}%"
          style:width="{percentOf(turn.endedUs - turn.askedUs, endUs)}%"
        ></span>
      {/each}
    </div>
  {/each}
  <p class="axis quiet number"><span>Start</span><span>{period(endUs / 1_000)}</span></p>
  {#if turns.length > 1}
    <span class="quiet" aria-hidden="true">Replay</span>
    <input
      type="range"
      aria-label="Replay"
      aria-valuetext="{shown} of {turns.length} contributions"
      min="1"
      max={turns.length}
      value={shown}
      oninput={({ currentTarget: { valueAsNumber } }) =>
        (shownTurns = valueAsNumber === turns.length ? undefined : valueAsNumber)}
    />
  {/if}
</div>

<style>
  .lanes {
    display: grid;
    grid-template-columns: fit-content(40%) minmax(0, 1fr);
    align-items: center;
    gap: var(--space-2) var(--space-3);
    font-size: var(--text-small);
  }

  .lane {
    position: relative;
    height: var(--space-3);
    border-radius: var(--radius-small);
    background: var(--color-hover);
  }

  .turn {
    position: absolute;
    inset-block: 0;
    left: min(var(--local-from), 100% - var(--space-1));
    min-width: var(--space-1);
    border: var(--border-thin) solid var(--local-seat);
    border-radius: var(--radius-small);
    background: var(--local-seat);
  }

  .open {
    border-style: dashed;
    background: color-mix(in srgb, var(--local-seat) 15%, transparent);
  }

  .later {
    opacity: 0.25;
  }

  .axis {
    display: flex;
    grid-column: 2;
    justify-content: space-between;
  }

  input {
    min-width: 0;
    accent-color: var(--color-accent);
  }
</style>
