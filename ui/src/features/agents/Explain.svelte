<!--
  @component
  Explains the placement of an agent: its constraints, and every node as a candidate.
-->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import type {
    AgentView,
    CandidateView,
    PlacementStrategy,
    PlacementView,
  } from "$lib/ipc/bindings";
  import { pinSentence } from "$lib/format/agent";
  import { formatAsk } from "$lib/format/market";
  import { pluralize } from "$lib/format/number";
  import { explainAgent } from "$lib/state/commands";
  import { nodeHref } from "$lib/state/route.svelte";

  type Props = { agent: AgentView; strategy: PlacementStrategy | undefined };
  const { agent, strategy }: Props = $props();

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
  const hostMark = $derived(
    agent.phase === "failed" || agent.phase === "backing_off" || agent.phase === "finished"
      ? ({ tone: "idle", text: "last ran here" } as const)
      : ({ tone: "ok", text: "runs here" } as const),
  );

  /** Describes a candidate. The weight of a computer is a term that only the score needs. */
  function describe(candidate: CandidateView): string {
    const { hosts, score, excluded, ask, terms, colocated_replicas: copies } = candidate;
    if (score === null) return [...(hosts ? [hostMark.text] : []), ...excluded].join("; ");
    if (strategy === "pinned" && !hosts && candidate.node !== agent.pin)
      return "only if you move it there";
    return [
      hosts ? hostMark.text : "can run it",
      ...(ask === null ? terms.filter((term) => !term.startsWith("weight ")) : [formatAsk(ask)]),
      ...(copies > 0 ? [pluralize(copies, "other copy", "other copies")] : []),
    ].join(", ");
  }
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
    The best computer for this agent is listed first.
    {#if preferred}
      {pinSentence(preferred.name, strategy)}
    {:else if agent.node !== null}
      The agent stays while its computer is on.
    {/if}
  </p>
  <ol>
    {#each showsAll ? candidates : candidates.slice(0, COLLAPSED_COUNT) as candidate (candidate.node)}
      <li>
        <StatusMark
          tone={candidate.hosts ? hostMark.tone : candidate.score === null ? "idle" : "active"}
          label={candidate.hosts
            ? "Current computer"
            : candidate.score === null
              ? "Excluded"
              : "Eligible"}
          bare
        />
        <a class="clip" href={nodeHref(candidate.node)}>{candidate.name}</a>
        <span class="why">{describe(candidate)}</span>
      </li>
    {/each}
  </ol>
  {#if candidates.length > COLLAPSED_COUNT}
    <button type="button" class="more" onclick={() => (showsAll = !showsAll)}>
      {showsAll ? "Show fewer" : `Show all ${candidates.length} computers`}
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
    grid-template-columns: auto minmax(0, 1fr) minmax(0, 3fr);
    align-items: center;
    gap: var(--space-2);
    font-size: var(--text-small);
  }

  .why {
    color: var(--color-text-quiet);
  }

  .more {
    margin-top: var(--space-2);
    color: var(--color-link);
    font-size: var(--text-small);
  }
</style>
