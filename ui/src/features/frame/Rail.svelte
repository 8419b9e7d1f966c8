<!-- @component Main navigation: beside the page, or below it on a phone. -->
<script lang="ts">
  import Activity from "@lucide/svelte/icons/activity";
  import Box from "@lucide/svelte/icons/box";
  import Brain from "@lucide/svelte/icons/brain";
  import DatabaseBackup from "@lucide/svelte/icons/database-backup";
  import Ellipsis from "@lucide/svelte/icons/ellipsis";
  import Gavel from "@lucide/svelte/icons/gavel";
  import Gauge from "@lucide/svelte/icons/gauge";
  import House from "@lucide/svelte/icons/house";
  import ListChecks from "@lucide/svelte/icons/list-checks";
  import MessagesSquare from "@lucide/svelte/icons/messages-square";
  import Monitor from "@lucide/svelte/icons/monitor";
  import Settings from "@lucide/svelte/icons/settings-2";

  import { count, pluralize } from "$lib/format/number";
  import { keysFor } from "$lib/state/actions";
  import { type Page, pageHref } from "$lib/state/route.svelte";

  import Brand from "./Brand.svelte";

  type Props = {
    /** Name of the cluster. */
    name: string;
    page: Page;
    /** Zero is not shown. */
    counts: Partial<Record<Page, number>>;
    /** Pages that are listed only while they are open. */
    unused: readonly Page[];
  };
  const { name, page, counts, unused }: Props = $props();

  const entries = [
    { page: "home", label: "Home", icon: House },
    { page: "agents", label: "Agents", icon: Box },
    { page: "jobs", label: "Jobs", icon: ListChecks },
    { page: "models", label: "Models", icon: Brain },
    { page: "sessions", label: "Sessions", icon: MessagesSquare },
    { page: "auctions", label: "Auctions", icon: Gavel },
    { page: "computers", label: "Computers", icon: Monitor },
    { page: "backup", label: "Backup", icon: DatabaseBackup },
    { page: "load", label: "Load", icon: Gauge },
    { page: "activity", label: "Activity", icon: Activity },
    { page: "settings", label: "Settings", icon: Settings },
  ] as const;
  /** Pages that a phone offers without the button More. */
  const PHONE_PAGES: readonly Page[] = ["home", "agents", "computers", "load"];
  /** Nouns of the counts that do not count the rows of their page. Only problems are red. */
  const NOUNS: Partial<Record<Page, string>> = { home: "problem" };

  const listed = $derived(
    entries.filter((entry) => entry.page === page || !unused.includes(entry.page)),
  );

  /** True while a phone shows all pages. Each navigation resets it. */
  let isExpanded = $derived.by(() => {
    void page;
    return false;
  });
</script>

<nav aria-label="Pages" class={{ expanded: isExpanded }}>
  <div class="top"><Brand {name} /></div>
  <ul>
    {#each listed as entry (entry.page)}
      {const { page: to, label, icon: Icon } = $derived(entry)}
      {const total = $derived(counts[to] ?? 0)}
      {const noun = $derived(NOUNS[to])}
      {const warning = $derived(to === "home")}
      <li class={{ last: to === "settings", folded: !PHONE_PAGES.includes(to) }}>
        <a
          href={pageHref(to)}
          aria-current={page === to ? "page" : undefined}
          title={label}
          data-keys={keysFor(`go.${to}`)}
        >
          <Icon aria-hidden="true" />
          <span class="label">{label}</span>
          {#if total > 0}
            <span class={["count number", { warning }]} aria-hidden="true">
              {noun && !warning ? pluralize(total, noun) : count(total)}
            </span>
            {#if noun}<span class="unseen">{pluralize(total, noun)}</span>{/if}
          {/if}
        </a>
      </li>
    {/each}
    <li class="more">
      <button
        type="button"
        class={{ current: !PHONE_PAGES.includes(page) }}
        onclick={() => (isExpanded = true)}
      >
        <Ellipsis aria-hidden="true" />More
      </button>
    </li>
  </ul>
</nav>

<style>
  nav {
    display: flex;
    flex-direction: column;
    grid-area: rail;
    min-height: 0;
    padding: var(--space-2);
    overflow: hidden auto;
    border-right: var(--border-thin) solid var(--color-line);
    background: var(--color-frame);
  }

  ul {
    display: flex;
    flex-direction: column;
    gap: var(--space-half);
    flex: 1;
  }

  .top {
    padding: var(--space-2) var(--space-1) var(--space-4);
  }

  /* The default name of a cluster needs two lines. */
  @media (width >= 1100px) {
    .top :global(strong) {
      display: -webkit-box;
      -webkit-box-orient: vertical;
      -webkit-line-clamp: 2;
      line-clamp: 2;
      line-height: var(--line-tight);
      overflow-wrap: anywhere;
      white-space: normal;
    }
  }

  .more {
    display: none;
  }

  .last {
    margin-top: auto;
  }

  a,
  button {
    position: relative;
    display: flex;
    align-items: center;
    gap: var(--space-3);
    height: calc(var(--size-row) + var(--space-half));
    padding: 0 var(--space-2);
    border-radius: var(--radius-control);
    color: var(--color-text-soft);
  }

  a:hover {
    background: var(--color-hover);
    text-decoration: none;
  }

  a[aria-current] {
    background: var(--color-selected);
    color: var(--color-link);
    font-weight: var(--weight-strong);
  }

  li :global(svg) {
    flex: none;
    width: var(--space-5);
    height: var(--size-icon);
    stroke-width: 1.75;
  }

  .count {
    margin-left: auto;
    color: var(--color-text-quiet);
    font-size: var(--text-small);
    font-weight: var(--weight-normal);
  }

  .warning {
    min-width: var(--line-body);
    margin-right: calc(-1 * var(--space-1));
    padding: 0 var(--space-1);
    border-radius: var(--radius-round);
    background: var(--color-danger);
    color: var(--color-text-on-accent);
    font-size: var(--text-tiny);
    font-weight: var(--weight-strong);
    text-align: center;
  }

  @media (width < 1100px) {
    /* Visually hidden, but still the accessible name of the link. */
    .label,
    .top :global(strong) {
      position: absolute;
      overflow: hidden;
      clip-path: inset(50%);
      width: var(--border-thin);
    }

    .count:not(.warning) {
      display: none;
    }

    .warning {
      position: absolute;
      top: 0;
      left: 50%;
      min-width: var(--line-tight);
      line-height: var(--line-tight);
    }

    a {
      justify-content: center;
      padding: 0;
    }
  }

  @media (width < 640px) {
    nav {
      padding: 0;
      border-top: var(--border-thin) solid var(--color-line);
      border-right: none;
    }

    ul {
      display: grid;
      grid-template-columns: repeat(5, minmax(0, 1fr));
      gap: 0;
    }

    .expanded ul {
      grid-template-columns: repeat(4, minmax(0, 1fr));
    }

    .last {
      margin-top: 0;
    }

    .top,
    nav:not(.expanded) .folded {
      display: none;
    }

    nav:not(.expanded) .more {
      display: block;
    }

    a,
    button {
      flex-direction: column;
      justify-content: center;
      gap: var(--space-half);
      width: 100%;
      height: var(--size-tabs);
      padding: 0;
      border-radius: 0;
      font-size: var(--text-tiny);
      line-height: var(--line-tight);
    }

    a[aria-current],
    .current {
      background: none;
      color: var(--color-link);
      font-weight: inherit;
    }

    .label {
      position: static;
      clip-path: none;
      width: auto;
    }

    .warning {
      top: var(--space-1);
    }
  }
</style>
