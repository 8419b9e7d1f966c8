<!-- @component State of the cluster at the top of each page: the headline on Home, a link elsewhere. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { nodeStatus } from "$lib/format/node";
  import { pluralize } from "$lib/format/number";
  import { splitSummary } from "$lib/format/summary";
  import type { StatusView } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";
  import { nodeHref, pageHref } from "$lib/state/route.svelte";

  import Verdict from "./Verdict.svelte";

  type Props = {
    status: StatusView;
    /** Number of problems, as listed on Home. */
    problems: number;
    /** `stale` while the node does not respond. */
    view: "home" | "link" | "stale";
  };
  const { status, problems, view }: Props = $props();

  /** Number of computers up to which each is named. */
  const MAX_NAMED = 5;

  const summary = $derived(splitSummary(status.summary));
  /** The node's sentence says more than a mark about a computer that is not on. */
  const hasNames = $derived(
    !cluster.alone &&
      cluster.nodes.length <= MAX_NAMED &&
      cluster.nodes.every(({ state }) => state === "alive"),
  );
  const count = $derived(problems === 0 ? "No problems" : pluralize(problems, "problem"));
  const isCutOff = $derived(status.problems.some(({ kind }) => kind === "cut_off"));
  const waiting = $derived(
    (
      [
        [problems, "problem"],
        [status.questions?.length ?? 0, "question"],
        [
          cluster.pairing.requests.length + Number(cluster.pairing.own_request !== null),
          "join request",
        ],
        [cluster.alone ? cluster.nearby.filter(({ offers }) => offers).length : 0, "invitation"],
      ] as const
    ).flatMap(([number, noun]) => (number > 0 ? pluralize(number, noun) : [])),
  );
</script>

<div class={["headline", view]}>
  {#if view === "home"}
    <h1>{status.headline}</h1>
    <p class="quiet">
      <span class={{ unseen: hasNames }}>{summary.computers}</span>
      {#each hasNames ? cluster.nodes : [] as node (node.id)}
        {const { tone, label } = $derived(nodeStatus(node))}
        <a class="computer" href={nodeHref(node.id)} title={label}>
          <StatusMark {tone} label={node.name} />
        </a>
      {/each}
      {summary.data}
    </p>
    <div class="answers">
      {#if status.verdict}<Verdict verdict={status.verdict} />{/if}
      <StatusMark
        tone={waiting.length === 0 ? "ok" : "warn"}
        label={waiting.length === 0
          ? "Nothing waits for you."
          : `Waiting for you: ${waiting.join(", ")}.`}
      />
    </div>
  {:else if view === "link"}
    <a href={pageHref("home")}>
      <StatusMark
        tone={isCutOff ? "bad" : problems === 0 ? "ok" : "warn"}
        label={isCutOff ? "Cut off from the other computers" : count}
      />
    </a>
    <p class="quiet clip">You are at {status.name}</p>
  {:else}
    <StatusMark tone="bad" label="No connection to {status.name}" />
  {/if}
</div>

<style>
  .headline {
    display: flex;
    align-items: center;
    gap: var(--space-4);
    min-width: 0;
    padding-left: var(--space-page);
    font-size: var(--text-small);
  }

  .home {
    display: grid;
    align-content: center;
    gap: var(--space-half);
    padding: var(--space-4) var(--space-4) var(--space-3) var(--space-page);
    font-size: var(--text-body);
  }

  h1 {
    font-size: var(--text-vital);
    line-height: var(--space-6);
  }

  a {
    display: inline-flex;
    flex: none;
    color: var(--color-text-soft);
  }

  .answers {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-half) var(--space-4);
    min-width: 0;
  }

  .computer {
    max-width: 100%;
    margin-right: var(--space-4);
    vertical-align: top;
  }

  @media (width < 640px) {
    .headline {
      display: none;
    }

    .home {
      display: grid;
      padding: var(--space-3);
    }
  }
</style>
