<!--
  @component
  Home: what waits for a person, work in progress and the checklist above the picture of the cluster;
  planned work and recent events below it. The frame shows the headline.
-->
<script lang="ts">
  import Plus from "@lucide/svelte/icons/plus";

  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import AppIcon from "$features/agents/AppIcon.svelte";
  import FirstAgent from "$features/agents/FirstAgent.svelte";
  import RecentUptime from "$features/agents/RecentUptime.svelte";
  import BackupLine from "$features/backup/BackupLine.svelte";
  import Checks from "$features/doctor/Checks.svelte";
  import RecentEvents from "$features/events/RecentEvents.svelte";
  import Sentence from "$features/events/Sentence.svelte";
  import Checklist from "$features/home/Checklist.svelte";
  import ComingUp from "$features/home/ComingUp.svelte";
  import { recentMoveEvents } from "$features/home/moves";
  import Picture from "$features/home/Picture.svelte";
  import Story from "$features/home/Story.svelte";
  import UnderWay from "$features/home/UnderWay.svelte";
  import Drill from "$features/nodes/Drill.svelte";
  import Problems from "$features/problems/Problems.svelte";
  import RunMarks from "$features/schedules/RunMarks.svelte";
  import FoundStacks from "$features/stacks/FoundStacks.svelte";
  import { foldNotable } from "$lib/format/fold";
  import { operatorReason } from "$lib/state/actions";
  import { recentStrips } from "$lib/state/availability.svelte";
  import { backup } from "$lib/state/backup.svelte";
  import { checklist } from "$lib/state/checklist.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { insideDemo } from "$lib/state/demo.svelte";
  import { doctor, runDoctor } from "$lib/state/doctor.svelte";
  import { link } from "$lib/state/link.svelte";
  import { mayManage } from "$lib/state/management";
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
  const BACKUP_POLL_MS = 5_300;
  /** Polling interval of the model servers on this computer, which seldom change. */
  const MODELS_POLL_MS = 5_900;

  let found = $state<HTMLElement>();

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

  const isLive = $derived(link().kind === "live");
  /** Most steps need an admin, the demo is thrown away, and an outage is no time for them. */
  const hasChecklist = $derived(mayManage() && !insideDemo() && !hasOutage && !checklist.isClosed);

  const searching = $derived(cluster.alone && cluster.nearby.length === 0);
  const finding = $derived(
    searching ? doctor().report?.checks.find(({ fix }) => fix !== null) : undefined,
  );

  $effect(() => (isLive ? backup.start(BACKUP_POLL_MS) : undefined));
  $effect(() => {
    if (!searching) return;
    const timer = setTimeout(() => void runDoctor(), DISCOVERY_TIMEOUT_MS);
    return () => {
      clearTimeout(timer);
    };
  });

  function showFound() {
    found?.firstElementChild?.scrollIntoView({ block: "center" });
    found?.querySelector("button")?.focus();
  }
</script>

{#snippet firstAgent()}<FirstAgent reason={operatorReason()} onchoose={openCreate} />{/snippet}

<div class={["home", { outage: hasOutage, empty: isEmpty }]}>
  <Joining />
  {#if cluster.alone && cluster.nearby.length > 0}
    <Section title="Computers nearby" card><Discovered /></Section>
  {/if}
  <Problems label="Health" {problems} />
  <Questions />
  <Story events={moveEvents}>
    {#snippet sentence(event)}<Sentence parts={event.sentence} {nodeName} />{/snippet}
  </Story>
  <div class="row above">
    <UnderWay />
    {#if hasChecklist}
      <Checklist>
        {#snippet discovery()}{#if finding}<Checks checks={[finding]} />{/if}{/snippet}
        {#snippet drill(node)}<Drill {node} reason={operatorReason()} />{/snippet}
      </Checklist>
    {/if}
  </div>

  <div class="picture">
    <Picture
      {moveEvents}
      {hasOutage}
      invitation={isEmpty ? firstAgent : undefined}
      onadopt={showFound}
    >
      {#snippet icon(agent, small)}<AppIcon {agent} {small} />{/snippet}
      {#snippet uptime({ id, replica_of })}
        {@const strips = recentStrips()}
        {@const cells = strips?.cells.get(replica_of ?? id)}
        {#if strips && cells}<RecentUptime {cells} spanMs={strips.range.spanS * 1_000} />{/if}
      {/snippet}
    </Picture>
    <Button small onclick={() => go({ page: "computers", query: { do: "join" } })}>
      <Plus aria-hidden="true" />Add a computer
    </Button>
  </div>
  <div class="found" bind:this={found}><FoundStacks /></div>
  <FoundModels pollMs={MODELS_POLL_MS} />

  <div class="row below">
    {#if backup.view?.repository || overview.schedules?.length}
      <Section title="Coming up" card>
        <BackupLine />
        <ComingUp>{#snippet marks(runs)}<RunMarks {runs} />{/snippet}</ComingUp>
      </Section>
    {/if}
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

  /* Without agents, the stacks to adopt are the next step, and come before the picture. */
  .empty .picture,
  .empty .below {
    order: 1;
  }

  .picture {
    display: grid;
    gap: var(--space-3);
  }

  .picture > :global(button) {
    justify-self: start;
  }

  .row {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-4);
  }

  .row:not(:has(> :global(*))) {
    display: none;
  }

  .row > :global(section.card) {
    flex: 1 1 var(--size-chart);
    padding: var(--space-2) var(--space-3) var(--space-3);
    border-radius: var(--radius-panel);
  }

  .above > :global(section.card:has(ol)) {
    flex-basis: var(--size-dialog);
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

    .above {
      display: contents;
    }

    .above > :global(section.card),
    .above > :global(section.card:has(ol)) {
      flex: none;
    }

    /* The checklist can wait, and so can all work while a computer is lost. */
    .home:not(.empty) .above > :global(:has(ol)),
    .outage .above > :global(*),
    .below {
      order: 1;
    }
  }
</style>
