<!-- @component Frame around every page: rail, headline, tools and overlays. -->
<script lang="ts">
  import type { Component } from "svelte";

  import AwayDialog from "$features/frame/AwayDialog.svelte";
  import ForceDialog from "$features/frame/ForceDialog.svelte";
  import Headline from "$features/frame/Headline.svelte";
  import LinkBanner from "$features/frame/LinkBanner.svelte";
  import Notices from "$features/frame/Notices.svelte";
  import Rail from "$features/frame/Rail.svelte";
  import TopBar from "$features/frame/TopBar.svelte";
  import Retired from "$features/nodes/Retired.svelte";
  import PlanStrip from "$features/rebalance/PlanStrip.svelte";
  import { pluralize } from "$lib/format/number";
  import { isNotice } from "$lib/format/problem";
  import { keyedActions, perform } from "$lib/state/actions";
  import { appearance } from "$lib/state/appearance.svelte";
  import { awayQuestion } from "$lib/state/away.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { followDeviceRole } from "$lib/state/deviceRole.svelte";
  import { isPlain, KeyReader, formatKeyPress } from "$lib/state/keys";
  import { forcePrompt } from "$lib/state/force.svelte";
  import { link, retryLink } from "$lib/state/link.svelte";
  import { modes } from "$lib/state/modes";
  import { overview } from "$lib/state/overview.svelte";
  import { rebalance } from "$lib/state/rebalance.svelte";
  import { type Page, route } from "$lib/state/route.svelte";
  import { routeTitle } from "$lib/state/title";
  import Activity from "$pages/Activity.svelte";
  import Agents from "$pages/Agents.svelte";
  import Auctions from "$pages/Auctions.svelte";
  import Backup from "$pages/Backup.svelte";
  import Computers from "$pages/Computers.svelte";
  import Home from "$pages/Home.svelte";
  import Jobs from "$pages/Jobs.svelte";
  import Load from "$pages/Load.svelte";
  import Models from "$pages/Models.svelte";
  import Sessions from "$pages/Sessions.svelte";
  import Settings from "$pages/Settings.svelte";

  import Sheets from "./Sheets.svelte";

  const pages = {
    home: Home,
    agents: Agents,
    jobs: Jobs,
    computers: Computers,
    sessions: Sessions,
    models: Models,
    auctions: Auctions,
    backup: Backup,
    load: Load,
    activity: Activity,
    settings: Settings,
  } satisfies Record<Page, Component>;

  const PageView = $derived(pages[route().page]);
  const requests = $derived(cluster.pairing.requests.length);
  const isStale = $derived(link().kind === "lost" || link().kind === "refused");
  const clusterName = $derived(cluster.status?.cluster_name ?? "Covey");
  const pendingForce = $derived(forcePrompt());
  const problems = $derived(
    cluster.status?.problems.filter((problem) => !isNotice(problem)).length ?? 0,
  );
  /** Number of agents, with the copies of a service counted once, as on the page Agents. */
  const agents = $derived(
    new Set(cluster.agents.map((agent) => agent.replica_of ?? agent.id)).size,
  );
  const counts = $derived({
    home: problems,
    agents,
    jobs: overview.maps.length + overview.workflows.length,
    models: overview.models,
    sessions: overview.sessions.length,
    auctions: overview.auctions.length,
    computers: cluster.nodes.length,
  });
  $effect(() => overview.follow());
  const page = $derived(route().page);
  /** Maximum number of agents whose figures on Home follow each change. More update in turns. */
  const MAX_LIVE_AGENTS = 100;
  const showsAgentFigures = $derived(
    page === "agents" || (page === "home" && cluster.agents.length <= MAX_LIVE_AGENTS),
  );
  $effect(() => {
    // The picture on Home chooses the visible computers.
    if (page !== "home") cluster.seeNodes(page === "computers" ? null : []);
  });
  // Other pages show only the status of agents, which is always pushed at once.
  $effect(() => cluster.seeAgents(showsAgentFigures ? null : []));
  /** True on the page that lists the planned moves, where `PlanStrip` is hidden. */
  const isOnMovesPage = $derived(
    route().page === "computers" && route().id === null && route().query["show"] === "rebalance",
  );

  const title = $derived(`${routeTitle(route())} · ${clusterName}`);

  $effect(() => {
    document.title = title;
  });

  /** Elements that take key presses as text input. */
  const TEXT_INPUT_SELECTOR =
    "input:not([type=radio], [type=checkbox]), textarea, select, [contenteditable]";
  const reader = new KeyReader();

  function onkeydown(event: KeyboardEvent) {
    const press = formatKeyPress(event);
    const target = event.target instanceof Element ? event.target : null;
    const isTyping = target?.closest(TEXT_INPUT_SELECTOR) != null;
    const hasOverlay = document.querySelector("dialog[open], [popover]:popover-open") !== null;
    const isPlainKey = isPlain(press);
    if (press === "escape" && isTyping && !hasOverlay && target instanceof HTMLElement) {
      target.blur();
      return;
    }
    if (event.defaultPrevented || (isPlainKey && (isTyping || hasOverlay))) return;
    if (isPlainKey && press !== "escape" && !appearance().singleKeys) return;
    const binding = reader.read(press, event.timeStamp, keyedActions());
    if (binding === undefined) return;
    event.preventDefault();
    // "more" means that the press began a key sequence, which needs another key.
    if (binding !== "more") perform(binding.id);
  }

  $effect(followDeviceRole);
</script>

<svelte:window {onkeydown} />

<div class={["frame", { stale: isStale, home: page === "home" }]}>
  <header>
    <button type="button" class="skip" onclick={() => document.querySelector("main")?.focus()}>
      Skip to content
    </button>
    <TopBar name={clusterName} {requests} modes={modes()} />
  </header>
  <Rail name={clusterName} {page} {counts} unused={overview.unusedPages} />
  <main tabindex="-1" aria-label={page}>
    {#if cluster.status}
      <Headline
        status={cluster.status}
        {problems}
        view={isStale ? "stale" : page === "home" ? "home" : "link"}
      />
    {/if}
    <div class="content">
      <LinkBanner
        link={link()}
        node={cluster.status?.name}
        updatedAt={cluster.at}
        now={now()}
        onretry={retryLink}
      />
      <Retired />
      {#if rebalance.plan && rebalance.open && !isOnMovesPage}
        <PlanStrip plan={rebalance.plan} />
      {/if}
      <div class="page">
        {#if cluster.loaded}
          <PageView />
        {:else if !isStale}
          <p class="loading quiet" role="status">Connecting…</p>
        {/if}
      </div>
    </div>
    <!-- Screen readers hear each change of the number of problems. -->
    <span class="unseen" role="status">
      {isStale || problems === 0 ? "" : `The cluster has ${pluralize(problems, "problem")}`}
    </span>
  </main>
</div>

<Notices />

{#if pendingForce}<ForceDialog forcing={pendingForce} />{/if}

<Sheets />

{#if awayQuestion.agent !== undefined}
  <AwayDialog agent={awayQuestion.agent} onanswer={(confirmed) => awayQuestion.answer(confirmed)} />
{/if}

<style>
  .frame {
    display: grid;
    grid-template:
      "rail headline tools" minmax(var(--size-top), auto)
      "rail page page" minmax(0, 1fr) / var(--size-rail) minmax(0, 1fr) auto;
    height: 100dvh;
  }

  /* The tools lie over a corner of the main area, beside the headline. */
  header {
    z-index: var(--layer-sticky);
    display: flex;
    grid-area: tools;
    align-items: center;
    gap: var(--space-2);
    padding-right: var(--space-3);
  }

  main {
    position: relative;
    display: grid;
    grid-area: headline / headline / page / page;
    grid-template: subgrid / subgrid;
    outline: none;
  }

  .content {
    display: flex;
    flex-direction: column;
    grid-area: 2 / 1 / 3 / -1;
    min-width: 0;
    min-height: 0;
    border-top: var(--border-thin) solid var(--color-line);
  }

  .home header {
    padding-right: var(--space-4);
  }

  .home .content {
    border-top: none;
  }

  .page {
    position: relative;
    flex: 1;
    min-height: 0;
    overflow: hidden auto;
  }

  .stale .page {
    filter: grayscale(1);
    opacity: 0.72;
  }

  .loading {
    padding: var(--space-10);
    text-align: center;
  }

  .skip {
    position: fixed;
    top: var(--space-2);
    left: var(--space-2);
    z-index: var(--layer-notice);
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-control);
    background: var(--color-raised);
    transform: translateY(-300%);
  }

  .skip:focus {
    transform: none;
  }

  @media (width < 1100px) {
    .frame {
      grid-template-columns: var(--size-rail-narrow) minmax(0, 1fr) auto;
    }
  }

  @media (width < 640px) {
    .frame {
      grid-template:
        "tools" var(--size-top)
        "page" minmax(0, 1fr)
        "rail" auto / minmax(0, 1fr);
    }

    .frame header {
      padding: 0 var(--space-1) 0 var(--space-3);
      background: var(--color-frame);
    }

    main {
      display: flex;
      flex-direction: column;
      grid-area: page;
      min-height: 0;
    }

    .content {
      flex: 1;
    }

    /* The headline scrolls with the page. */
    .home main {
      overflow: hidden auto;
    }

    .home :is(.content, .page) {
      flex: none;
    }
  }
</style>
