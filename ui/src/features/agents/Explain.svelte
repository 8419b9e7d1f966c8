<!--
  @component
  Explains the placement of an agent: its constraints, and every node as a candidate.
-->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import type { AgentView, CandidateView, PlacementView } from "$lib/ipc/bindings";
  import { pinSentence } from "$lib/format/agent";
  import { formatAsk } from "$lib/format/market";
  import { pluralize } from "$lib/format/number";
  import { explainAgent } from "$lib/state/commands";
  import { nodeHref } from "$lib/state/route.svelte";

  type Props = { agent: AgentView };
  const { agent }: Props = $props();

  let placement = $state.raw<PlacementView>();
  let fault = $state<string>();
  let showsAll = $state(false);

  /** Number of candidates in the collapsed list: enough to show the next choices. */
  const COLLAPSED_COUNT = 4;

  const name = $derived(agent.id);
  /**
   * Changes whenever the placement may have changed, which makes the effect below read it again.
   */
  const placementInputs = $derived(
    [agent.node, agent.pin, agent.should_run, agent.phase, ...agent.waiting].join(),
  );

  $effect(() => {
    void placementInputs;
    let isCurrent = true;
    void explainAgent(name).then((result) => {
      if (!isCurrent) return;
      fault = result.ok ? undefined : result.text;
      if (result.ok) placement = result.value;
    });
    return () => (isCurrent = false);
  });

  const candidates = $derived(placement?.candidates ?? []);
  const preferred = $derived(candidates.find(({ node }) => node === agent.pin));
  const bestScore = $derived(Math.max(1, ...candidates.map((candidate) => candidate.score ?? 0)));

  const extraNotes = ({ colocated_replicas: copies, hosts }: CandidateView): string[] => [
    ...(copies > 0 ? [pluralize(copies, "other copy", "other copies")] : []),
    ...(hosts ? ["current node"] : []),
  ];
</script>

{#if fault}
  <p class="quiet">{fault}</p>
{:else if placement}
  {#if placement.waiting.length > 0}
    <ul class="waiting">
      {#each placement.waiting as reason (reason)}
        <li><StatusMark tone="warn" label="Waiting" bare /><span>{reason}</span></li>
      {/each}
    </ul>
  {/if}
  <p class="rule quiet">
    Nodes by score.
    {#if preferred}
      {pinSentence(preferred.name)}
    {:else if agent.node !== null}
      The agent stays while its current node is online.
    {/if}
  </p>
  <ol>
    {#each showsAll ? candidates : candidates.slice(0, COLLAPSED_COUNT) as candidate (candidate.node)}
      <li>
        <StatusMark
          tone={candidate.hosts ? "ok" : candidate.score === null ? "idle" : "active"}
          label={candidate.hosts
            ? "Current node"
            : candidate.score === null
              ? "Excluded"
              : "Eligible"}
          bare
        />
        <a class="clip" href={nodeHref(candidate.node)}>{candidate.name}</a>
        {#if candidate.score === null}
          <span class="why"
            >{candidate.excluded.join("; ")}{candidate.hosts ? "; current node" : ""}</span
          >
        {:else if candidate.ask !== null}
          <span class="why">{[formatAsk(candidate.ask), ...extraNotes(candidate)].join(", ")}</span>
        {:else}
          <span class="bar" aria-hidden="true">
            <span style:transform="scaleX({(candidate.score / bestScore).toFixed(3)})"></span>
          </span>
          <span class="number why" title="Score relative to the best node, which has 100"
            >{[
              ((100 * candidate.score) / bestScore).toFixed(0),
              ...candidate.terms,
              ...extraNotes(candidate),
            ].join(", ")}</span
          >
        {/if}
      </li>
    {/each}
  </ol>
  {#if candidates.length > COLLAPSED_COUNT}
    <button type="button" class="more" onclick={() => (showsAll = !showsAll)}>
      {showsAll ? "Show fewer" : `Show all ${candidates.length} nodes`}
    </button>
  {/if}
{/if}

<style>
  .rule {
    margin-bottom: var(--space-2);
    font-size: var(--text-small);
  }

  .waiting {
    display: grid;
    gap: var(--space-1);
    margin-bottom: var(--space-2);
  }

  .waiting li {
    display: flex;
    align-items: baseline;
    gap: var(--space-2);
    font-size: inherit;
  }

  ol {
    display: grid;
    gap: var(--space-1);
  }

  ol li {
    display: grid;
    grid-template-columns: auto minmax(0, 7fr) minmax(0, 6fr) minmax(0, 7fr);
    align-items: center;
    gap: var(--space-2);
    font-size: var(--text-small);
  }

  .bar {
    height: var(--size-meter);
    overflow: hidden;
    border-radius: var(--radius-round);
    background: var(--color-line);
  }

  .bar span {
    display: block;
    height: 100%;
    background: var(--color-accent);
    transform-origin: left;
  }

  .why {
    color: var(--color-text-quiet);
  }

  .why:nth-child(3) {
    grid-column: 3 / -1;
  }

  .more {
    margin-top: var(--space-2);
    color: var(--color-link);
    font-size: var(--text-small);
  }
</style>
