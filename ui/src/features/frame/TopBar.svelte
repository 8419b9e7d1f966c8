<!-- @component Tools at the top of each page: join requests, modes, search, Add and the guide. -->
<script lang="ts">
  import CircleQuestionMark from "@lucide/svelte/icons/circle-question-mark";
  import Lock from "@lucide/svelte/icons/lock";
  import Plus from "@lucide/svelte/icons/plus";
  import Search from "@lucide/svelte/icons/search";
  import UserPlus from "@lucide/svelte/icons/user-plus";

  import Button from "$design/Button.svelte";
  import Keys from "$design/Keys.svelte";
  import { pluralize } from "$lib/format/number";
  import { adminReason, keysFor, perform } from "$lib/state/actions";
  import type { Mode } from "$lib/state/modes";
  import { pageHref } from "$lib/state/route.svelte";
  import { openSheet } from "$lib/state/ui.svelte";

  import Brand from "./Brand.svelte";

  type Props = {
    /** Name of the cluster, which a phone shows here instead of in the rail. */
    name: string;
    /** Number of pending join requests. */
    requests: number;
    /** Active modes. A click turns a mode off. */
    modes: readonly Mode[];
  };
  const { name, requests, modes }: Props = $props();
</script>

<div class="phone"><Brand {name} /></div>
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
<button
  type="button"
  class="search"
  aria-keyshortcuts="Control+K Meta+K"
  onclick={() => openSheet("palette")}
>
  <Search aria-hidden="true" />
  <span class="prompt long">Search or command</span>
  <span class="shortcut" aria-hidden="true"><Keys keys="mod+k" /></span>
</button>
<Button
  look="primary"
  aria-haspopup="dialog"
  data-keys={keysFor("agent.start")}
  reason={adminReason()}
  onclick={() => openSheet("create")}
>
  <Plus aria-hidden="true" />Add
</Button>
<Button
  look="icon"
  aria-label="Help for this page"
  title="Help for this page"
  aria-haspopup="dialog"
  onclick={() => perform("help")}
>
  <CircleQuestionMark aria-hidden="true" />
</Button>

<style>
  .phone {
    display: none;
  }

  .search {
    display: flex;
    flex: none;
    align-items: center;
    gap: var(--space-2);
    width: var(--size-editor);
    height: var(--size-control);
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

  @media (width < 900px) {
    .shortcut {
      display: none;
    }

    /* Visually hidden, but still the accessible name of the button. */
    .long {
      position: absolute;
      overflow: hidden;
      clip-path: inset(50%);
      width: var(--border-thin);
      white-space: nowrap;
    }

    .search {
      width: auto;
      padding: 0 var(--space-2);
    }
  }

  @media (width < 640px) {
    .phone {
      display: block;
      flex: 1;
      min-width: 0;
    }
  }
</style>
