<!--
  @component
  Home: requests, problems and questions above the picture of the cluster; work in progress, planned
  work and recent events below it. The frame shows the headline.
-->
<script lang="ts">
  import CirclePlus from "@lucide/svelte/icons/circle-plus";

  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import FirstAgent from "$features/agents/FirstAgent.svelte";
  import KindIcon from "$features/agents/KindIcon.svelte";
  import BackupLine from "$features/backup/BackupLine.svelte";
  import Checks from "$features/doctor/Checks.svelte";
  import RecentEvents from "$features/events/RecentEvents.svelte";
  import Sentence from "$features/events/Sentence.svelte";
  import ComingUp from "$features/home/ComingUp.svelte";
  import { recentMoveEvents } from "$features/home/moves";
  import Picture from "$features/home/Picture.svelte";
  import Story from "$features/home/Story.svelte";
  import UnderWay from "$features/home/UnderWay.svelte";
  import Problems from "$features/problems/Problems.svelte";
  import RunMarks from "$features/schedules/RunMarks.svelte";
  import FoundStacks from "$features/stacks/FoundStacks.svelte";
  import { foldNotable } from "$lib/format/fold";
  import { operatorReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { doctor, runDoctor } from "$lib/state/doctor.svelte";
  import { overview } from "$lib/state/overview.svelte";
  import { addressed } from "$lib/state/people";
  import { go, pageHref } from "$lib/state/route.svelte";
  import { openCreate } from "$lib/state/ui.svelte";

  import Discovered from "./Discovered.svelte";
  import FoundModels from "./FoundModels.svelte";
  import Joining from "./Joining.svelte";
  import Questions from "./Questions.svelte";

  const MAX_RECENT_LINES = 5;
  /** Time without a discovered computer after which the connection is checked. */
  const DISCOVERY_TIMEOUT_MS = 10_000;
  /** Number of computers that fill a row of cards. With fewer, a card offers to add a computer. */
  const FULL_ROW = 3;
  /** Polling interval of the model servers on this computer, which seldom change. */
  const MODELS_POLL_MS = 5_900;

  const nodeName = (id: string) => cluster.nodeName(id);
  const recentFolds = $derived(foldNotable(cluster.recent, MAX_RECENT_LINES));
  const moveEvents = $derived(recentMoveEvents(cluster.recent, now()));
  const problems = $derived(cluster.status?.problems.map(addressed) ?? []);
  const hasOutage = $derived(
    problems.some(({ kind, dismissed }) => kind === "node_down" && !dismissed),
  );
  const isEmpty = $derived(
    cluster.agentsLoaded && cluster.agents.length === 0 && overview.maps.length === 0,
  );

  const searching = $derived(cluster.alone && cluster.nearby.length === 0);
  const finding = $derived(
    searching ? doctor().report?.checks.find(({ fix }) => fix !== null) : undefined,
  );

  $effect(() => {
    if (!searching) return;
    const timer = setTimeout(() => void runDoctor(), DISCOVERY_TIMEOUT_MS);
    return () => {
      clearTimeout(timer);
    };
  });
</script>

{#snippet firstAgent()}<FirstAgent reason={operatorReason()} onchoose={openCreate} />{/snippet}

{#snippet addComputer()}
  <section class="vacancy" aria-labelledby="vacancy">
    <CirclePlus aria-hidden="true" />
    <h2 id="vacancy">Add a computer</h2>
    <p class="quiet">
      {cluster.alone
        ? "With a second computer, agents keep running when this one is off."
        : "While one of two computers is off, sessions, auctions and changes of settings can pause. A third keeps them going."}
    </p>
    <div class="nearby">
      <Discovered />
      {#if finding}<Checks checks={[finding]} />{/if}
    </div>
    <Button small onclick={() => go({ page: "computers", query: { do: "join" } })}>
      Use an address or an invite
    </Button>
  </section>
{/snippet}

<div class={["home", { outage: hasOutage }]}>
  <Joining />
  <Problems label="Health" {problems} />
  <Questions />
  <Story events={moveEvents}>
    {#snippet sentence(event)}<Sentence parts={event.sentence} {nodeName} />{/snippet}
  </Story>
  <div class="found"><FoundStacks /></div>

  <Picture
    {moveEvents}
    {hasOutage}
    invitation={isEmpty ? firstAgent : undefined}
    lastCard={cluster.nodes.length < FULL_ROW ? addComputer : undefined}
  >
    {#snippet icon(kind)}<KindIcon {kind} size={16} />{/snippet}
  </Picture>
  <FoundModels pollMs={MODELS_POLL_MS} />

  <div class="below">
    <Section title="Under way" card><UnderWay /></Section>
    <Section title="Coming up" card>
      <BackupLine />
      <ComingUp>{#snippet marks(runs)}<RunMarks {runs} />{/snippet}</ComingUp>
    </Section>
    <Section title="What happened" card>
      {#snippet tools()}<a class="all" href={pageHref("activity")}>All activity</a>{/snippet}
      <RecentEvents folds={recentFolds} now={now()} {nodeName} none="No activity yet." />
    </Section>
  </div>
</div>

<style>
  .home {
    position: relative;
    display: flex;
    flex-direction: column;
    gap: var(--space-4);
    min-height: 100%;
    padding: var(--space-2) var(--space-page) var(--space-5);
  }

  .found {
    display: contents;
  }

  .vacancy {
    display: grid;
    align-content: center;
    justify-items: center;
    gap: var(--space-2);
    min-width: 0;
    padding: var(--space-6) var(--space-4);
    border: var(--border-thin) dashed var(--color-line-strong);
    border-radius: var(--radius-panel);
  }

  .vacancy > :global(svg) {
    width: var(--space-8);
    height: var(--space-8);
    color: var(--color-accent);
    stroke-width: 1.25;
  }

  .vacancy h2 {
    font-size: var(--text-lead);
  }

  .vacancy > p {
    text-align: center;
    text-wrap: balance;
  }

  .nearby {
    display: grid;
    gap: var(--space-3);
    width: min(100%, var(--size-inspector));
    margin: var(--space-2) 0;
    padding: var(--space-3);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }

  /* The picture takes most of the spare height. */
  .home > :global(.cards) {
    flex-grow: 2;
  }

  .below {
    display: grid;
    flex-grow: 1;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, var(--size-editor)), 1fr));
    gap: var(--space-4);
  }

  .below > :global(section.card) {
    padding: var(--space-3);
    border-radius: var(--radius-panel);
  }

  .all {
    font-size: var(--text-small);
  }

  @media (width < 640px) {
    .home {
      padding: 0 var(--space-page) var(--space-3);
    }

    /* The problem tells of the same moves, and the computers must stay on the first screen. */
    .outage > :global(.story) {
      display: none;
    }

    .outage .found > :global(*) {
      order: 1;
    }
  }
</style>
