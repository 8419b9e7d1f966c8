<!-- @component Top bar: cluster name, node, link state and search. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import Lock from "@lucide/svelte/icons/lock";
  import Moon from "@lucide/svelte/icons/moon";
  import Search from "@lucide/svelte/icons/search";
  import Sun from "@lucide/svelte/icons/sun";
  import UserPlus from "@lucide/svelte/icons/user-plus";

  import Button from "$design/Button.svelte";
  import Keys from "$design/Keys.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { StatusView } from "$lib/ipc/bindings";
  import { pluralize } from "$lib/format/number";
  import type { Mode } from "$lib/state/modes";
  import { pageHref } from "$lib/state/route.svelte";

  import Mark from "./Mark.svelte";

  type Props = {
    status: StatusView | undefined;
    /** Number of pending join requests. */
    requests: number;
    live: { tone: "ok" | "warn" | "bad" | "moving"; label: string };
    /** Active modes. A click turns a mode off. */
    modes: readonly Mode[];
    onsearch: () => void;
    ontheme: () => void;
    /** Menu for the page that is shown. */
    menu: Snippet;
  };
  const { status, requests, live, modes, onsearch, ontheme, menu }: Props = $props();
</script>

<header class="top">
  <a class="home" href={pageHref("home")}>
    <Mark />
    <span class="names">
      <strong class="clip">{status?.cluster_name ?? "Covey"}</strong>
      <span class="clip view">
        {#if status === undefined}Connecting…{:else if live.tone === "ok"}Connected to {status.name}{:else}{status.name}{/if}
      </span>
    </span>
  </a>

  <button type="button" class="search" aria-keyshortcuts="Control+K Meta+K" onclick={onsearch}>
    <Search aria-hidden="true" />
    <span class="prompt clip">Search or command</span>
    <span class="shortcut" aria-hidden="true"><Keys keys="mod+k" /></span>
  </button>

  <div class="right">
    {#if requests > 0}
      <a class="requests" href={pageHref("computers")}>
        <UserPlus aria-hidden="true" />
        <span aria-hidden="true">
          <span class="number">{requests}</span>
          <span class="long">{requests === 1 ? "wants to join" : "want to join"}</span>
        </span>
        <span class="unseen">{pluralize(requests, "request")} to join</span>
      </a>
    {/if}
    {#each modes as mode (mode.label)}
      <Button small title={mode.hint} onclick={mode.end}>
        <Lock aria-hidden="true" /><span class="long">{mode.label}</span>
      </Button>
    {/each}
    <span class="live"><StatusMark tone={live.tone} label={live.label} /></span>
    <Button look="icon" aria-label="Switch between light and dark" title="Theme" onclick={ontheme}>
      <span class="sun"><Sun aria-hidden="true" /></span>
      <span class="moon"><Moon aria-hidden="true" /></span>
    </Button>
    {@render menu()}
  </div>
</header>

<style>
  .top {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, var(--size-search)) minmax(0, 1fr);
    grid-area: top;
    align-items: center;
    gap: var(--space-4);
    padding: 0 var(--space-3);
    border-bottom: var(--border-thin) solid var(--color-line);
    background: var(--color-frame);
  }

  .home {
    display: flex;
    align-items: center;
    gap: var(--space-3);
    min-width: 0;
    width: fit-content;
    max-width: 100%;
    color: var(--color-text);
  }

  .home:hover {
    text-decoration: none;
  }

  .names {
    display: grid;
    min-width: 0;
    line-height: var(--line-tight);
  }

  .view {
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }

  .search {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    height: var(--size-control);
    min-width: 0;
    padding: 0 var(--space-1) 0 var(--space-2);
    border: var(--border-thin) solid var(--color-line-strong);
    border-radius: var(--radius-control);
    background: var(--color-surface);
    color: var(--color-text-quiet);
    text-align: left;
  }

  .search:hover {
    border-color: var(--color-line-control);
  }

  .search :global(svg),
  .requests :global(svg) {
    flex: none;
    width: var(--size-icon);
    height: var(--size-icon);
  }

  .prompt {
    flex: 1;
  }

  .right {
    display: flex;
    align-items: center;
    justify-content: flex-end;
    gap: var(--space-3);
    min-width: 0;
  }

  .requests {
    display: inline-flex;
    align-items: center;
    gap: var(--space-1);
    height: var(--size-control-small);
    padding: 0 var(--space-3) 0 var(--space-2);
    border-radius: var(--radius-round);
    background: var(--color-accent);
    color: var(--color-text-on-accent);
    font-size: var(--text-small);
    font-weight: var(--weight-medium);
    white-space: nowrap;
  }

  .live {
    display: inline-flex;
    font-size: var(--text-small);
    white-space: nowrap;
  }

  .sun,
  .moon {
    display: contents;
  }

  :global(:root[data-theme="light"]) .sun,
  :global(:root[data-theme="dark"]) .moon {
    display: none;
  }

  @media (prefers-color-scheme: dark) {
    :global(:root:not([data-theme])) .moon {
      display: none;
    }
  }

  @media (prefers-color-scheme: light) {
    :global(:root:not([data-theme])) .sun {
      display: none;
    }
  }

  @media (width < 860px) {
    .top {
      grid-template-columns: minmax(0, 1fr) auto auto;
      gap: var(--space-2);
    }

    .shortcut,
    .long {
      display: none;
    }

    /* Visually hidden, but still the accessible name of the button. */
    .prompt {
      position: absolute;
      clip-path: inset(50%);
    }

    .search {
      padding: 0 var(--space-2);
    }
  }
</style>
