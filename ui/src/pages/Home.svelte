<!-- @component Home: requests and questions, health with problems and remedies, agents, computers, activity. -->
<script lang="ts">
  import Plus from "@lucide/svelte/icons/plus";

  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import AgentList from "$features/agents/AgentList.svelte";
  import FirstAgent from "$features/agents/FirstAgent.svelte";
  import Checks from "$features/doctor/Checks.svelte";
  import RecentEvents from "$features/events/RecentEvents.svelte";
  import NodeList from "$features/nodes/NodeList.svelte";
  import Problems from "$features/problems/Problems.svelte";
  import { foldNotable } from "$lib/format/fold";
  import { isNotice } from "$lib/format/problem";
  import { operatorReason, perform } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { applyRemedy } from "$lib/state/commands";
  import { doctor, runDoctor } from "$lib/state/doctor.svelte";
  import { go, pageHref } from "$lib/state/route.svelte";
  import { followTrends, trendOf } from "$lib/state/trend.svelte";
  import { openCreate } from "$lib/state/ui.svelte";

  import Discovered from "./Discovered.svelte";
  import FoundModels from "./FoundModels.svelte";
  import Joining from "./Joining.svelte";
  import Questions from "./Questions.svelte";

  const MAX_RECENT_LINES = 8;
  /** Time without a discovered computer after which the connection is checked. */
  const DISCOVERY_TIMEOUT_MS = 10_000;

  const nodeName = (id: string) => cluster.nodeName(id);
  const recentFolds = $derived(foldNotable(cluster.recent, MAX_RECENT_LINES));
  const problems = $derived(cluster.status?.problems ?? []);
  const isHealthy = $derived(problems.every(isNotice));

  const searching = $derived(cluster.alone && cluster.nearby.length === 0);
  const finding = $derived(
    searching ? doctor().report?.checks.find(({ fix }) => fix !== null) : undefined,
  );

  $effect(followTrends);
  $effect(() => {
    if (!searching) return;
    const timer = setTimeout(() => void runDoctor(), DISCOVERY_TIMEOUT_MS);
    return () => {
      clearTimeout(timer);
    };
  });
</script>

<div class="page">
  <h1 class="unseen">Home</h1>
  <Joining />
  <Questions />

  {#if cluster.status}
    <section class="card" aria-label="Health">
      <p class="headline">
        <StatusMark
          tone={isHealthy ? "ok" : "warn"}
          label={isHealthy ? "Healthy" : "Problems"}
          bare
        />
        <span>{cluster.status.headline}</span>
      </p>
      <Problems {problems} now={now()} reason={operatorReason()} onremedy={applyRemedy} />
    </section>
    <FoundModels />

    <div class="columns">
      <div class="column">
        <Section title="Agents" card>
          {#snippet tools()}
            <a href={pageHref("agents")}>All agents</a>
            <Button
              small
              aria-label="Start an agent"
              reason={operatorReason()}
              onclick={() => perform("agent.start")}
            >
              <Plus aria-hidden="true" />Start
            </Button>
          {/snippet}
          {#if cluster.agents.length > 0}
            <AgentList agents={cluster.agents} {nodeName} />
          {:else if cluster.agentsLoaded}
            <FirstAgent reason={operatorReason()} onchoose={openCreate} />
          {/if}
        </Section>
      </div>
      <div class="column">
        <Section title="Computers" card>
          {#snippet tools()}
            <a href={pageHref("computers")}>All computers</a>
            <Button
              small
              aria-label="Connect a computer"
              onclick={() => go({ page: "computers", query: { do: "join" } })}
            >
              <Plus aria-hidden="true" />Connect
            </Button>
          {/snippet}
          <NodeList nodes={cluster.nodes} {trendOf} />
          {#if cluster.alone}
            <div class="outline">
              <Discovered />
              {#if finding}<Checks checks={[finding]} />{/if}
            </div>
          {/if}
        </Section>
        <Section title="Recent activity" card>
          {#snippet tools()}<a href={pageHref("activity")}>All activity</a>{/snippet}
          <RecentEvents folds={recentFolds} now={now()} {nodeName} none="No activity yet." />
        </Section>
      </div>
    </div>
  {/if}
</div>

<style>
  .page {
    display: flex;
    flex-direction: column;
    gap: var(--space-3);
    height: 100%;
    min-height: var(--size-tall);
    padding: var(--space-3);
  }

  .page > :global(*) {
    flex: none;
  }

  .card {
    display: grid;
    gap: var(--space-2);
    padding: var(--space-3) var(--space-4);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }

  .headline {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    font-size: var(--text-lead);
    font-weight: var(--weight-medium);
    line-height: var(--line-lead);
  }

  .page > .columns {
    display: grid;
    flex: 1 1 0;
    grid-template: minmax(0, 1fr) / minmax(0, 8fr) minmax(0, 5fr);
    gap: var(--space-3);
    min-height: var(--size-map);
  }

  /* Each column scrolls on overflow, so that the page does not. */
  .column {
    display: flex;
    flex-direction: column;
    gap: var(--space-3);
    min-height: 0;
    overflow: hidden auto;
    border-radius: var(--radius-card);
  }

  .column > :global(*) {
    flex: none;
  }

  .column > :global(:last-child) {
    flex: 1 0 auto;
  }

  .outline {
    display: grid;
    gap: var(--space-3);
    margin-top: var(--space-2);
    padding: var(--space-3);
    border: var(--border-thin) dashed var(--color-line-control);
    border-radius: var(--radius-control);
  }

  @media (width < 900px) {
    .page {
      height: auto;
    }

    .page > .columns {
      flex: none;
      grid-template: none / minmax(0, 1fr);
      min-height: auto;
    }

    .column {
      overflow: visible;
    }
  }

  @media (width < 480px) {
    .page {
      padding: var(--space-2);
    }
  }
</style>
