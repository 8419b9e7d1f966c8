<!-- @component One line about all calls, with the slow and failing agents. -->
<script lang="ts">
  import Waypoints from "@lucide/svelte/icons/waypoints";
  import type { Snippet } from "svelte";

  import type { CallGraph } from "$lib/ipc/bindings";
  import { pluralize } from "$lib/format/number";

  import { findingsOf } from "./findings";
  import { formatRate, totalOf } from "./stats";
  import Troubles from "./Troubles.svelte";

  type Props = { graph: CallGraph; children?: Snippet };
  const { graph, children }: Props = $props();

  const agentCount = $derived(graph.agents.filter(({ exists }) => exists).length);
</script>

<div class="summary">
  <p>
    <Waypoints size={16} aria-hidden="true" />
    <strong>Calls of {pluralize(agentCount, "agent")}</strong>
    <span class="number quiet">{formatRate(totalOf(graph.edges.map(({ stats }) => stats)))}</span>
  </p>
  <div class="troubles"><Troubles findings={findingsOf(graph)} /></div>
  {@render children?.()}
</div>

<style>
  .summary {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-2) var(--space-5);
    padding: var(--space-3) var(--space-4);
  }

  p {
    display: flex;
    align-items: center;
    gap: var(--space-2);
  }

  strong {
    font-weight: var(--weight-strong);
  }

  .troubles {
    flex: 1;
  }

  @media (width < 720px) {
    .troubles {
      flex-basis: 100%;
      order: 1;
    }
  }
</style>
