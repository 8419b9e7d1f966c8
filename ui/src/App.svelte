<!-- @component Frame around every page: top bar, rail, status bar and overlays. -->
<script lang="ts">
  import type { Component } from "svelte";

  import AwayDialog from "$features/frame/AwayDialog.svelte";
  import ForceDialog from "$features/frame/ForceDialog.svelte";
  import LinkBanner from "$features/frame/LinkBanner.svelte";
  import Notices from "$features/frame/Notices.svelte";
  import Rail from "$features/frame/Rail.svelte";
  import StatusBar from "$features/frame/StatusBar.svelte";
  import TopBar from "$features/frame/TopBar.svelte";
  import PageMenu from "$features/palette/PageMenu.svelte";
  import PlanStrip from "$features/rebalance/PlanStrip.svelte";
  import { count, pluralize } from "$lib/format/number";
  import { isNotice } from "$lib/format/problem";
  import { keyedActions, perform } from "$lib/state/actions";
  import { alerts } from "$lib/state/alerts.svelte";
  import { appearance, toggleTheme } from "$lib/state/appearance.svelte";
  import { awayQuestion } from "$lib/state/away.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { isPlain, KeyReader, formatKeyPress } from "$lib/state/keys";
  import { forcePrompt } from "$lib/state/force.svelte";
  import { link, retryLink } from "$lib/state/link.svelte";
  import { modes } from "$lib/state/modes";
  import { routeTitle } from "$lib/state/pins.svelte";
  import { rebalance } from "$lib/state/rebalance.svelte";
  import { type Page, route } from "$lib/state/route.svelte";
  import { openSheet } from "$lib/state/ui.svelte";
  import Activity from "$pages/Activity.svelte";
  import Agents from "$pages/Agents.svelte";
  import Auctions from "$pages/Auctions.svelte";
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
    load: Load,
    activity: Activity,
    settings: Settings,
  } satisfies Record<Page, Component>;

  const PageView = $derived(pages[route().page]);
  const requests = $derived(cluster.pairing.requests.length);
  const linkStatus = $derived(
    (
      {
        connecting: { tone: "moving", label: "Connecting" },
        live: { tone: "ok", label: "Live" },
        lost: { tone: "bad", label: "Offline" },
        refused: { tone: "bad", label: "No access" },
      } as const
    )[link().kind],
  );
  const pendingForce = $derived(forcePrompt());
  const problems = $derived(
    cluster.status?.problems.filter((problem) => !isNotice(problem)).length ?? 0,
  );
  const nodes = $derived(cluster.nodes.length);
  const agents = $derived(cluster.agents.length);
  const counts = $derived({
    agents: { number: count(agents), description: "" },
    computers: { number: count(nodes), description: "" },
    ...(alerts.raised.length > 0
      ? {
          load: {
            number: count(alerts.raised.length),
            description: pluralize(alerts.raised.length, "alert"),
          },
        }
      : {}),
  });
  $effect(() => alerts.start());
  /** Pages that show the load of nodes. */
  const NODE_LOAD_PAGES: readonly Page[] = ["home", "computers"];
  const page = $derived(route().page);
  $effect(() => {
    cluster.seeNodes(NODE_LOAD_PAGES.includes(page) ? null : []);
    // Other pages show only the status of agents, which is always pushed at once.
    cluster.seeAgents(page === "agents" ? null : []);
  });
  /** True on the page that lists the planned moves, where `PlanStrip` is hidden. */
  const isOnMovesPage = $derived(
    route().page === "computers" && route().id === null && route().query["show"] === "rebalance",
  );

  const title = $derived(`${routeTitle(route())} · ${cluster.status?.cluster_name ?? "Covey"}`);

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
</script>

<svelte:window {onkeydown} />

<div class={["frame", { stale: link().kind === "lost" || link().kind === "refused" }]}>
  <a
    class="skip"
    href="#main"
    onclick={(event) => {
      event.preventDefault();
      document.querySelector("main")?.focus();
    }}>Skip to content</a
  >
  <TopBar
    status={cluster.status}
    {requests}
    live={linkStatus}
    modes={modes()}
    onsearch={() => openSheet("palette")}
    ontheme={toggleTheme}
  >
    {#snippet menu()}<PageMenu />{/snippet}
  </TopBar>
  <Rail page={route().page} {counts} />
  <main tabindex="-1" aria-label={route().page}>
    <LinkBanner
      link={link()}
      node={cluster.status?.name ?? "the node"}
      updatedAt={cluster.at}
      now={now()}
      onretry={retryLink}
    />
    {#if rebalance.plan && rebalance.open && !isOnMovesPage}<PlanStrip plan={rebalance.plan} />{/if}
    <div class="page">
      {#if cluster.loaded}
        <PageView />
      {:else if link().kind !== "refused"}
        <p class="loading quiet" role="status">Loading…</p>
      {/if}
    </div>
  </main>
  <StatusBar
    status={cluster.status}
    nodes={cluster.nodes}
    {problems}
    live={link().kind === "live"}
    cutOff={cluster.cutOff}
  />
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
      "top top" var(--size-top)
      "rail main" minmax(0, 1fr)
      "bar bar" var(--size-bottom) / var(--size-rail) minmax(0, 1fr);
    height: 100dvh;
  }

  main {
    display: flex;
    flex-direction: column;
    grid-area: main;
    min-width: 0;
    min-height: 0;
    outline: none;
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
      grid-template-columns: var(--size-rail-narrow) minmax(0, 1fr);
    }
  }

  @media (width < 640px) {
    .frame {
      grid-template:
        "top" var(--size-top)
        "main" minmax(0, 1fr)
        "rail" var(--size-tabs) / minmax(0, 1fr);
    }
  }
</style>
