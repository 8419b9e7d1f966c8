<!-- @component Card on the map of calls. Its bar splits the response time into work and waiting. -->
<script lang="ts">
  import Hourglass from "@lucide/svelte/icons/hourglass";
  import Monitor from "@lucide/svelte/icons/monitor";

  import StatusMark from "$design/StatusMark.svelte";
  import { count, pluralize } from "$lib/format/number";

  import type { Card } from "./cards";
  import { type Finding, isTrouble } from "./findings";
  import { formatMean, formatRate, OUTSIDERS } from "./stats";

  type Props = {
    card: Card;
    /** Findings about the members of the card. */
    findings: readonly Finding[];
    /** Response time that fills the bar. */
    scaleUs: number;
    /** Callers and callees in words, in place of the arrows. */
    description: string;
    isSelected: boolean;
    nodeName: (id: string) => string;
    onselect: () => void;
  };
  const { card, findings, scaleUs, description, isSelected, nodeName, onselect }: Props = $props();
  const id = $props.id();

  const totals = $derived(card.totals);
  const isGroup = $derived(card.members.length > 1);
  const troubles = $derived(findings.filter(isTrouble));
  const place = $derived(
    card.nodes.length > 1 ? pluralize(card.nodes.length, "computer") : card.nodes.map(nodeName)[0],
  );
  const widthOf = (us: number | null) => `${(100 * (us ?? 0)) / scaleUs}%`;
</script>

<button
  type="button"
  class={[troubles[0]?.kind, { group: isGroup, outside: OUTSIDERS.has(card.id) }]}
  aria-pressed={isSelected}
  aria-describedby={id}
  onclick={onselect}
>
  <span class="row">
    <strong class="clip" title={card.title}>{card.title}</strong>
    {#if card.isCalled && totals.mean_us !== null}
      <span class="number time">{formatMean(totals.mean_us)}</span>
    {/if}
  </span>
  <span class="row small quiet">
    <Monitor size={12} aria-hidden="true" />
    <span class="clip">{place ?? "Not running"}</span>
    <span class="number">{formatRate(totals)}</span>
  </span>
  {#if troubles[0]}
    <span class="row small verdict">
      <StatusMark
        tone={troubles[0].kind === "slow" ? "warn" : "bad"}
        label={troubles.map(({ label }) => label).join(" · ")}
      />
    </span>
  {:else if findings[0]}
    <span class="row small">
      <Hourglass size={12} aria-hidden="true" />
      <span class="clip">{isGroup ? `${count(findings.length)} waiting` : findings[0].label}</span>
    </span>
  {:else}
    <span class="small quiet clip">
      {pluralize(totals.calls, "call")}{card.isCalled ? "" : " made"}{card.isCalled &&
      totals.errors > 0
        ? `, ${count(totals.errors)} failed`
        : ""}
    </span>
  {/if}
  {#if card.isCalled && card.ownUs !== null}
    <span class="bar wait" style:width={widthOf(totals.mean_us)}></span>
    <span class="bar own" style:width={widthOf(card.ownUs)}></span>
  {/if}
</button>
<span {id} hidden>{description}</span>

<style>
  button {
    --local-tone: var(--color-accent);

    position: relative;
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-content: center;
    overflow: hidden;
    width: 100%;
    height: 100%;
    padding: 0 var(--space-2) var(--space-half) var(--space-3);
    border: var(--border-thin) solid var(--color-line-strong);
    border-radius: var(--radius-card);
    background: var(--color-raised);
    text-align: left;
  }

  .outside {
    border-style: dashed;
    background: var(--color-sunken);
  }

  /* A second card shows behind the first. */
  .group {
    box-shadow:
      0 var(--space-2) 0 calc(-1 * var(--space-1)) var(--color-chip),
      0 var(--space-2) 0 calc(-1 * var(--size-stripe)) var(--color-line-strong);
  }

  .slow {
    --local-tone: var(--color-status-warn);
    --local-ink: var(--color-text-yellow);

    background: var(--color-soft-warn);
  }

  .failing {
    --local-tone: var(--color-status-bad);
    --local-ink: var(--color-text-bad);

    background: var(--color-soft-bad);
  }

  .slow,
  .failing,
  [aria-pressed="true"] {
    border-color: var(--local-tone);
    box-shadow: 0 0 0 var(--space-1) color-mix(in srgb, var(--local-tone) 20%, transparent);
  }

  button:hover {
    border-color: var(--local-tone);
  }

  .row {
    display: flex;
    align-items: center;
    gap: var(--space-1);
    white-space: nowrap;
  }

  .row > .clip {
    flex: 1;
  }

  strong {
    font-weight: var(--weight-strong);
  }

  .small,
  .time {
    font-size: var(--text-small);
  }

  .verdict,
  .slow .time {
    color: var(--local-ink);
    font-weight: var(--weight-strong);
  }

  .bar {
    position: absolute;
    bottom: 0;
    left: 0;
    height: var(--space-1);
  }

  .wait {
    background: var(--color-line-strong);
  }

  .own {
    background: var(--local-tone);
  }
</style>
