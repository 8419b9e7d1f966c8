<!-- @component Status of the cluster in one line. Screen readers hear only changes of severity. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import type { NodeView, StatusView } from "$lib/ipc/bindings";
  import { isReachable } from "$lib/format/node";
  import { count, pluralize } from "$lib/format/number";
  import { formatMicros } from "$lib/format/number";
  import { pageHref } from "$lib/state/route.svelte";

  /** Holds a figure until it changes by a tenth, so that the bar does not flicker. */
  function damped(read: () => number | undefined): () => number | undefined {
    let shownValue: number | undefined;
    return () => {
      const value = read();
      if (
        value === undefined ||
        shownValue === undefined ||
        Math.abs(value - shownValue) > shownValue / 10
      ) {
        shownValue = value;
      }
      return shownValue;
    };
  }

  type Props = {
    status: StatusView | undefined;
    nodes: readonly NodeView[];
    /** Number of problems, as listed on Home. */
    problems: number;
    /** False while the node does not respond, and all values are stale. */
    live: boolean;
    /** True if the node reaches no other member. */
    cutOff: boolean;
  };
  const { status, nodes, problems, live, cutOff }: Props = $props();

  const links = $derived(
    nodes.flatMap(({ state, link }) => (link === null || !isReachable(state) ? [] : [link])),
  );
  const peers = $derived(nodes.filter((node) => !node.this).length);
  /** Median round-trip time of the links, in microseconds. */
  const rtt = $derived.by(
    damped(() => links.map((link) => link.rtt_us).toSorted((a, b) => a - b)[links.length >> 1]),
  );
  const messages = $derived.by(damped(() => status?.messages_per_s));
  const sync = $derived.by(() => {
    if (status === undefined) return null;
    if (cutOff) return { tone: "bad", label: "Cut off from the other computers" } as const;
    const { converged, nodes_alive } = status;
    return converged === nodes_alive
      ? ({ tone: "ok", label: `In sync ${count(converged)}/${count(nodes_alive)}` } as const)
      : ({
          tone: "moving",
          label: `${pluralize(nodes_alive - converged, "node")} syncing`,
        } as const);
  });
</script>

<footer class="bar">
  {#if status && !live}
    <span class="item"><StatusMark tone="bad" label="No connection to {status.name}" /></span>
  {:else if status && sync}
    <span class="item"><StatusMark {...sync} /></span>
    <span class="item number">
      peers {count(links.length)}/{count(peers)}{rtt === undefined
        ? ""
        : ` · RTT ${formatMicros(rtt)}`}
    </span>
    <span class="item number wide">{count(messages ?? 0)} msgs/s</span>
    <span class="item wide quiet">v{status.version}</span>
    <a class="item problems" href={pageHref("home")}>
      <StatusMark
        tone={problems === 0 ? "ok" : "warn"}
        label={problems === 0 ? "no problems" : pluralize(problems, "problem")}
      />
    </a>
  {/if}
  <span class="unseen" role="status">
    {!live ? "" : problems === 0 ? "No problems" : pluralize(problems, "problem")}
  </span>
</footer>

<style>
  .bar {
    display: flex;
    grid-area: bar;
    align-items: center;
    gap: var(--space-5);
    min-width: 0;
    padding: 0 var(--space-3);
    overflow: hidden;
    border-top: var(--border-thin) solid var(--color-line);
    background: var(--color-frame);
    color: var(--color-text-soft);
    font-size: var(--text-small);
    white-space: nowrap;
  }

  .item {
    display: inline-flex;
    min-width: 0;
  }

  .problems {
    margin-left: auto;
    color: inherit;
  }

  @media (width < 860px) {
    .wide {
      display: none;
    }
  }

  @media (width < 640px) {
    .bar {
      display: none;
    }
  }
</style>
