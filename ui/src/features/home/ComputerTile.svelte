<!-- @component Computer in a few lines, where cards would not fit. A click opens its card. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { nodeStatus } from "$lib/format/node";
  import { count, percent, pluralize } from "$lib/format/number";
  import type { NodeView } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";

  import { cpuLoad, describeAbsence } from "./computer";
  import Gauge from "./Gauge.svelte";
  import type { Tally } from "./picture";

  type Props = {
    node: NodeView;
    /** Undefined for a computer that is not reachable. */
    tally: Tally | undefined;
    /** `open` if the card of the computer is shown, `target` if a drop would move an agent here. */
    look: "plain" | "open" | "target";
    onopen: () => void;
  };
  const { node, tally, look, onopen }: Props = $props();

  const { tone, label } = $derived(nodeStatus(node));
  const cpu = $derived(cpuLoad(node));
  const memory = $derived(node.memory_mib > 0 ? node.used_mib / node.memory_mib : null);
  const fault = $derived.by(() => {
    if (tally?.unhealthy) return `${count(tally.unhealthy)} unhealthy`;
    return tally?.brokenLinks ? pluralize(tally.brokenLinks, "broken link") : "";
  });
</script>

<section
  aria-label={look === "open" ? undefined : node.name}
  data-computer={node.id}
  class={[look, { absent: !tally, bad: fault !== "" || tone === "bad" }]}
>
  <header>
    <button type="button" aria-pressed={look === "open"} onclick={onopen}>{node.name}</button>
    {#if tally}<span class="quiet total">{pluralize(tally.agents, "agent")}</span>{/if}
    <span class={["condition", { unseen: tone === "ok" }]}><StatusMark {tone} {label} bare /></span>
  </header>
  {#if tally}
    <div class="gauges">
      {#if cpu !== null}<Gauge label="CPU" value={percent(cpu)} share={cpu / 100} />{/if}
      {#if memory !== null}<Gauge label="RAM" value={percent(100 * memory)} share={memory} />{/if}
    </div>
    {#if fault || tone !== "ok"}<p class={{ fault }}>{fault || label}</p>{/if}
  {:else}
    <p class="quiet">{describeAbsence(node, now())}</p>
  {/if}
</section>

<style>
  section {
    position: relative;
    display: grid;
    align-content: start;
    gap: var(--space-1);
    padding: var(--space-2);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-surface);
    font-size: var(--text-tiny);
    line-height: var(--line-tight);
    contain: layout;
  }

  section:hover {
    border-color: var(--color-line-strong);
  }

  .absent {
    border-style: dashed;
    border-color: var(--color-line-strong);
    background: none;
  }

  section.bad {
    border-color: var(--color-status-bad);
  }

  section:is(.open, .target) {
    border-color: var(--color-accent);
    box-shadow: 0 0 0 var(--border-thin) var(--color-accent);
  }

  header {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-1);
  }

  .total {
    white-space: nowrap;
  }

  button {
    flex: 1;
    font-size: var(--text-small);
    font-weight: var(--weight-strong);
    text-align: left;
    overflow-wrap: anywhere;
  }

  /* The whole tile accepts the click. */
  button::after {
    position: absolute;
    inset: 0;
    z-index: var(--layer-sticky);
    content: "";
  }

  .condition {
    display: inline-flex;
  }

  .gauges {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    gap: var(--space-2);
  }

  .fault {
    color: var(--color-text-bad);
    font-weight: var(--weight-medium);
  }
</style>
