<!--
  @component
  Home: what waits for a person, the picture of the cluster, and below it the checklist, the work in
  progress, planned work and recent events. The frame shows the headline.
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
  import OpenNow from "$features/home/OpenNow.svelte";
  import Picture from "$features/home/Picture.svelte";
  import Story from "$features/home/Story.svelte";
  import UnderWay from "$features/home/UnderWay.svelte";
  import Drill from "$features/nodes/Drill.svelte";
  import Problems from "$features/problems/Problems.svelte";
  import RunMarks from "$features/schedules/RunMarks.svelte";
  import FoundStacks from "$features/stacks/FoundStacks.svelte";
  import { foldNotable } from "$lib/format/fold";
  import { splitSummary } from "$lib/format/summary";
  import { adminReason } from "$lib/state/actions";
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
  /** Number of agents up to which setting up matters more than their state. */
  const FEW_AGENTS = 3;
  /** Time without a discovered computer after which the connection is checked. */
  const DISCOVERY_TIMEOUT_MS = 10_000;
  const BACKUP_POLL_MS = 5_300;
  /** Polling interval of the model servers on this computer, which seldom change. */
  const MODELS_POLL_MS = 5_900;

  let found = $state<HTMLElement>();
  let work = $state<HTMLElement>();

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
  const isBeginning = $derived(cluster.agentsLoaded && cluster.agents.length <= FEW_AGENTS);
  const leftOut = $derived(splitSummary(cluster.status?.summary ?? "").leftOut);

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

  function showChecklist() {
    work?.scrollIntoView({ block: "center" });
    work?.querySelector<HTMLElement>("[aria-current]")?.focus();
  }
</script>

{#snippet firstAgent()}<FirstAgent reason={adminReason()} onchoose={openCreate} />{/snippet}

{#snippet steps()}
  <Checklist>
    {#snippet discovery()}{#if finding}<Checks checks={[finding]} />{/if}{/snippet}
    {#snippet drill(node)}<Drill {node} reason={adminReason()} />{/snippet}
  </Checklist>
{/snippet}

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
  <div class="pointers">
    <OpenNow />
    {#if hasChecklist && !isBeginning && checklist.setup}
      <button type="button" onclick={showChecklist}>Finish setting up</button>
    {/if}
  </div>
  {#if hasChecklist && isBeginning}<div class="row">{@render steps()}</div>{/if}

  <div class="picture">
    <Picture
      {moveEvents}
      {hasOutage}
      invitation={isEmpty ? firstAgent : undefined}
      onadopt={showFound}
    >
      {#snippet icon(agent, small)}<AppIcon {agent} {small} />{/snippet}
      {#snippet uptime({ id, replica_of })}
        {const strips = $derived(recentStrips())}
        {const cells = $derived(strips?.cells.get(replica_of ?? id))}
        {#if strips && cells}<RecentUptime quiet {cells} spanMs={strips.range.spanS * 1_000} />{/if}
      {/snippet}
    </Picture>
    {#if leftOut !== ""}<p class="quiet">{leftOut}</p>{/if}
    <Button small onclick={() => go({ page: "computers", query: { do: "join" } })}>
      <Plus aria-hidden="true" />Add a computer
    </Button>
  </div>
  <div class="row work" bind:this={work}>
    <UnderWay />
    {#if hasChecklist && !isBeginning}{@render steps()}{/if}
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
  .empty .work,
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

  .picture > p {
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  .pointers {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    column-gap: var(--space-4);
    margin-block: calc(-1 * var(--space-2));
    font-size: var(--text-small);
  }

  .pointers button {
    min-height: var(--size-control-small);
    color: var(--color-link);
  }

  .pointers button:hover {
    text-decoration: underline;
  }

  .row {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-4);
  }

  :is(.row, .pointers):not(:has(> :global(*))) {
    display: none;
  }

  .row > :global(section.card) {
    flex: 1 1 var(--size-chart);
    padding: var(--space-2) var(--space-3) var(--space-3);
    border-radius: var(--radius-panel);
  }

  .work > :global(section.card:has(ol)) {
    flex-basis: var(--size-dialog);
  }

  .all {
    font-size: var(--text-small);
  }

  @media (width < 640px) {
    .home {
      padding: 0 var(--space-page) var(--space-3);
    }

    /* The computers must stay on the first screen, and the problem tells of the same moves. */
    .outage > :global(.story),
    .outage .pointers {
      display: none;
    }
  }
</style>
