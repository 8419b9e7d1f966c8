<!-- @component Cards and arrows of the map of calls. Pointing at a card highlights its arrows. -->
<script lang="ts">
  import { isMotionEnabled } from "$lib/state/appearance.svelte";

  import type { Card, Flow } from "./cards";
  import { type Finding, SLOW_US } from "./findings";
  import { layOut, type Link, linkId } from "./layout";
  import MapCard from "./MapCard.svelte";
  import { formatRate } from "./stats";

  type Props = {
    cards: ReadonlyMap<string, Card>;
    flows: readonly Flow[];
    findings: readonly Finding[];
    isSelected: (card: Card) => boolean;
    nodeName: (id: string) => string;
    onselect: (card: Card) => void;
  };
  const { cards, flows, findings, isSelected, nodeName, onselect }: Props = $props();

  /** Number of arrows above which only the highlighted and the troubled have labels and motion. */
  const MAX_DETAILED = 30;

  let width = $state(0);
  let pointedId = $state<string>();

  /** Links as a JSON string, which compares by value, so that new counts cause no new layout. */
  const linksJson = $derived(JSON.stringify(flows.map(({ from, to }) => ({ from, to }))));
  const layout = $derived(layOut(JSON.parse(linksJson) as Link[], width));
  const scaleUs = $derived(
    Math.max(SLOW_US, ...[...cards.values()].map(({ totals }) => totals.mean_us ?? 0)),
  );

  const arrows = $derived.by(() => {
    const hasPointer = pointedId !== undefined && cards.has(pointedId);
    const all = flows.flatMap((flow) => {
      const id = linkId(flow);
      const arrow = layout.arrows.get(id);
      const trouble = troubleOf(flow);
      const faint = hasPointer
        ? flow.from !== pointedId && flow.to !== pointedId
        : flows.length > MAX_DETAILED && trouble === undefined;
      return arrow ? [{ ...arrow, id, totals: flow.totals, trouble, faint }] : [];
    });
    // Later arrows are painted on top.
    return all.toSorted((a, b) => Number(Boolean(a.trouble)) - Number(Boolean(b.trouble)));
  });

  function troubleOf({ to, totals }: Flow): "failing" | "slow" | undefined {
    if (totals.errors_per_s > 0) return "failing";
    return findings.some(({ agent, kind }) => agent === to && kind === "slow") ? "slow" : undefined;
  }

  function describe(id: string): string {
    const list = (lead: string, near: keyof Link, far: keyof Link) => {
      const parts = flows
        .filter((flow) => flow[near] === id)
        .map((flow) => `${cards.get(flow[far])?.title ?? ""} (${formatRate(flow.totals)})`);
      return parts.length === 0 ? "" : `${lead} ${parts.join(", ")}.`;
    };
    return `${list("Called by", "to", "from")} ${list("Calls", "from", "to")}`.trim();
  }
</script>

<div class="drawing" bind:clientWidth={width} style:height="{layout.height}px">
  <svg aria-hidden="true">
    {#each arrows as { id, line, head, totals, trouble, faint } (id)}
      {const thickness = $derived(Math.min(5, 1.25 + Math.log10(1 + totals.calls_per_s)))}
      <g class={[trouble, { faint, idle: totals.calls_per_s === 0 && totals.pending === 0 }]}>
        <path class="line" d={line} stroke-width={thickness} />
        {#if totals.calls_per_s > 0 && !faint && isMotionEnabled()}
          <path class="dots" d={line} stroke-width={thickness + 1.5} />
        {/if}
        <path class="head" d={head} />
      </g>
    {/each}
  </svg>

  {#each arrows as { id, label, totals, trouble, faint } (id)}
    {#if label && !faint}
      <span
        class={["rate number", trouble]}
        aria-hidden="true"
        style:left="{label.x + label.width / 2}px"
        style:top="{label.y}px"
        style:max-width="{label.width}px"
      >
        {formatRate(totals)}
      </span>
    {/if}
  {/each}

  <ul aria-label="Map of calls">
    {#each layout.cards as [id, box] (id)}
      {const card = $derived(cards.get(id))}
      <li
        style:left="{box.x}px"
        style:top="{box.y}px"
        style:width="{box.width}px"
        style:height="{box.height}px"
        onpointerenter={() => (pointedId = id)}
        onpointerleave={() => (pointedId = undefined)}
        onfocusin={() => (pointedId = id)}
        onfocusout={() => (pointedId = undefined)}
      >
        {#if card}
          <MapCard
            {card}
            findings={findings.filter(({ agent }) => card.members.includes(agent))}
            {scaleUs}
            description={describe(id)}
            isSelected={isSelected(card)}
            {nodeName}
            onselect={() => onselect(card)}
          />
        {/if}
      </li>
    {/each}
  </ul>
</div>

<style>
  .drawing {
    position: relative;
  }

  svg,
  li,
  .rate {
    position: absolute;
  }

  svg {
    overflow: visible;
    width: 100%;
    height: 100%;
  }

  g {
    color: var(--color-accent);
    fill: none;
    transition: opacity var(--motion-quick);
  }

  g.idle {
    color: var(--color-status-idle);
  }

  g.slow {
    color: var(--color-status-warn);
  }

  g.failing {
    color: var(--color-status-bad);
  }

  .faint {
    opacity: 0.4;
  }

  .line {
    stroke: currentcolor;
    stroke-opacity: 0.55;
  }

  .head {
    fill: currentcolor;
  }

  /* Each step repaints the drawing, so there are fewer steps than frames. */
  .dots {
    stroke: currentcolor;
    stroke-dasharray: 0 32;
    stroke-linecap: round;
    animation: flow var(--motion-hold) steps(24) infinite;
  }

  @keyframes flow {
    from {
      stroke-dashoffset: 32;
    }
  }

  .rate {
    overflow: hidden;
    padding: 0 var(--space-1);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-round);
    background: var(--color-surface);
    color: var(--color-text-soft);
    font-size: var(--text-tiny);
    line-height: var(--line-tight);
    white-space: nowrap;
    translate: -50%;
  }

  .rate.slow {
    border-color: var(--color-status-warn);
  }

  .rate.failing {
    border-color: var(--color-status-bad);
  }
</style>
