<!-- @component One sentence for each computer with agents: the outcome of its loss. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import type { AgentView } from "$lib/ipc/bindings";
  import { pluralize } from "$lib/format/number";
  import { groupBy, joinList } from "$lib/format/text";
  import { nodeHref } from "$lib/state/route.svelte";

  type Props = { agents: readonly AgentView[]; nodeName: (id: string) => string };
  const { agents, nodeName }: Props = $props();

  /** Most computers that a sentence names. */
  const MAX_NAMES = 3;

  const rows = $derived(
    [...groupBy(agents, homeOf)]
      .flatMap(([node, hosted]) => (node === null ? [] : [{ node, ...outcomeOf(hosted) }]))
      .toSorted((a, b) => b.risks - a.risks || nodeName(a.node).localeCompare(nodeName(b.node))),
  );

  /** Returns the computer that runs an agent, or else the only one with some of its files. */
  function homeOf({ node, should_run, data, pin, unprotected }: AgentView): string | null {
    if (should_run && node !== null) return node;
    if (data?.nodes.length === 1) return data.nodes[0] ?? null;
    return unprotected ? pin : null;
  }

  function outcomeOf(all: readonly AgentView[]) {
    const hosted = all.filter(({ node, should_run }) => should_run && node !== null);
    const exposed = all.length - hosted.filter(({ unprotected }) => !unprotected).length;
    const targets = hosted.flatMap(({ takeover }) => takeover?.node ?? []);
    const names = [...new Set(targets)].map(nodeName);
    const places =
      names.length > MAX_NAMES ? pluralize(names.length, "computer") : joinList(names).join("");
    const waiting = hosted.length - targets.length;
    const parts = [
      targets.length > 0 && `${pluralize(targets.length, "agent")} would continue on ${places}`,
      waiting > 0 && `${pluralize(waiting, "agent")} would have to wait`,
      exposed > 0 && `Covey has no copy of some files of ${pluralize(exposed, "agent")}`,
    ];
    return { risks: waiting + exposed, text: parts.filter(Boolean).join("; ") };
  }
</script>

<ul>
  {#each rows as { node, risks, text } (node)}
    <li>
      <StatusMark tone={risks > 0 ? "warn" : "ok"} label={risks > 0 ? "At risk" : "Safe"} bare />
      <a class="clip" href={nodeHref(node)}>{nodeName(node)}</a>
      <span>{text}.</span>
    </li>
  {:else}
    <li class="quiet none">No agent runs yet.</li>
  {/each}
</ul>

<style>
  li:not(.none) {
    display: grid;
    grid-template-columns: auto var(--size-label) minmax(0, 1fr);
    align-items: baseline;
    gap: var(--space-2);
    padding: var(--space-1) 0;
  }
</style>
