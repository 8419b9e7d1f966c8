<!-- @component Main navigation: beside the page, or below it on a phone. -->
<script lang="ts">
  import Activity from "@lucide/svelte/icons/activity";
  import Bot from "@lucide/svelte/icons/bot";
  import Brain from "@lucide/svelte/icons/brain";
  import Gavel from "@lucide/svelte/icons/gavel";
  import Gauge from "@lucide/svelte/icons/gauge";
  import House from "@lucide/svelte/icons/house";
  import ListChecks from "@lucide/svelte/icons/list-checks";
  import MessagesSquare from "@lucide/svelte/icons/messages-square";
  import Monitor from "@lucide/svelte/icons/monitor";
  import Pin from "@lucide/svelte/icons/pin";
  import Settings from "@lucide/svelte/icons/settings-2";

  import { keysFor } from "$lib/state/actions";
  import { pins } from "$lib/state/pins.svelte";
  import { type Page, pageHref } from "$lib/state/route.svelte";

  type Props = {
    page: Page;
    counts: Partial<Record<Page, { number: string; description: string }>>;
  };
  const { page, counts }: Props = $props();

  const entries = [
    { page: "home", label: "Home", icon: House },
    { page: "agents", label: "Agents", icon: Bot },
    { page: "jobs", label: "Jobs", icon: ListChecks },
    { page: "computers", label: "Computers", icon: Monitor },
    { page: "sessions", label: "Sessions", icon: MessagesSquare },
    { page: "models", label: "Models", icon: Brain },
    { page: "auctions", label: "Auctions", icon: Gavel },
    { page: "load", label: "Load", icon: Gauge },
    { page: "activity", label: "Activity", icon: Activity },
    { page: "settings", label: "Settings", icon: Settings },
  ] as const;
  let bar = $state<HTMLElement>();

  $effect(() => {
    void page;
    bar?.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest", inline: "nearest" });
  });
</script>

<nav aria-label="Pages" bind:this={bar}>
  <ul>
    {#each entries as entry (entry.page)}
      {@const { page: to, label, icon: Icon } = entry}
      {#if to === "settings"}
        {#each pins() as { title, hash } (hash)}
          <li class="pin">
            <a href={hash} {title}>
              <Pin aria-hidden="true" />
              <span class="label clip">{title}</span>
            </a>
          </li>
        {/each}
      {/if}
      <li class={{ last: to === "settings" }}>
        <a
          href={pageHref(to)}
          aria-current={page === to ? "page" : undefined}
          title={label}
          data-keys={keysFor(`go.${to}`)}
        >
          <Icon aria-hidden="true" />
          <span class="label">{label}</span>
          {#if counts[to]}
            <span class="count number" aria-hidden="true">{counts[to].number}</span>
            <span class="unseen">{counts[to].description}</span>
          {/if}
        </a>
      </li>
    {/each}
  </ul>
</nav>

<style>
  nav {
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
    height: 100%;
  }

  .last {
    margin-top: auto;
  }

  a {
    position: relative;
    display: flex;
    align-items: center;
    gap: var(--space-3);
    height: var(--size-row);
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
    color: var(--color-text);
    font-weight: var(--weight-medium);
  }

  a :global(svg) {
    flex: none;
    width: var(--space-5);
    height: var(--size-icon);
    stroke-width: 1.75;
  }

  a[aria-current] :global(svg) {
    color: var(--color-accent);
  }

  .count {
    margin-left: auto;
    color: var(--color-text-quiet);
    font-size: var(--text-small);
    font-weight: var(--weight-normal);
  }

  @media (width < 1100px) {
    .label,
    .count {
      display: none;
    }

    a {
      justify-content: center;
      padding: 0;
    }
  }

  @media (width < 640px) {
    nav {
      padding: 0;
      overflow: auto hidden;
      scrollbar-width: none;
      border-top: var(--border-thin) solid var(--color-line);
      border-right: none;
    }

    ul {
      flex-direction: row;
      gap: 0;
    }

    /* Five fit, and the edge of the sixth shows that the bar scrolls. */
    li {
      flex: 0 0 19%;
    }

    .last {
      margin-top: 0;
    }

    .pin {
      display: none;
    }

    a {
      flex-direction: column;
      justify-content: center;
      gap: var(--space-half);
      height: 100%;
      padding: 0;
      border-radius: 0;
      font-size: var(--text-tiny);
      line-height: var(--line-tight);
    }

    a[aria-current] {
      background: none;
      color: var(--color-link);
      font-weight: inherit;
    }

    .label {
      display: inline;
    }
  }
</style>
