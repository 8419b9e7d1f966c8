<!-- @component Announces the recent moves of agents, each with its cause. -->
<script lang="ts">
  import MoveRight from "@lucide/svelte/icons/move-right";
  import type { Snippet } from "svelte";

  import { eventKey } from "$lib/format/event";
  import { pluralize } from "$lib/format/number";
  import { ago } from "$lib/format/time";
  import type { EventView } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  import { rowLimit } from "./picture";

  type Props = {
    /** Newest first. */
    events: readonly EventView[];
    sentence: Snippet<[EventView]>;
  };
  const { events, sentence }: Props = $props();

  const limit = $derived(rowLimit(events.length, 1));

  /** Returns the name of the lost computer of a move, if that computer is on again. */
  function returnedName({ payload }: EventView): string | undefined {
    if (payload.kind !== "agent_moved" || payload.cause !== "lost") return undefined;
    const node = cluster.nodeById.get(payload.from);
    return node?.state === "alive" ? node.name : undefined;
  }
</script>

<!-- The region exists before its text, so that screen readers announce the text. -->
<div role="status" aria-label="Recent moves" class={events.length > 0 ? "story" : "unseen"}>
  {#each events.slice(0, limit) as event (eventKey(event))}
    {const returned = $derived(returnedName(event))}
    <p>
      <MoveRight aria-hidden="true" />
      <span class="text">{@render sentence(event)}</span>
      {#if returned !== undefined}<strong>{returned} is back</strong>{/if}
      {#if events.length > limit}
        <a href={pageHref("activity")}>and {pluralize(events.length - limit, "more move")}</a>
      {/if}
      <time class="number" aria-hidden="true">{ago(event.stamp.wall, now())}</time>
    </p>
  {/each}
</div>

<style>
  .story {
    display: grid;
    gap: var(--space-1);
    padding: var(--space-2) var(--space-3);
    border: var(--border-thin) solid var(--color-accent);
    border-radius: var(--radius-panel);
    background: var(--color-soft-active);
  }

  p {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 var(--space-3);
    padding-left: calc(var(--space-5) + var(--space-3));
  }

  /* The arrow hangs in the padding, so that wrapped lines start below the text. */
  p > :global(svg) {
    width: var(--space-5);
    height: var(--space-5);
    margin-left: calc(-1 * (var(--space-5) + var(--space-3)));
    color: var(--color-accent);
  }

  .text {
    flex: 1 1 var(--size-card);
    font-size: var(--text-lead);
    line-height: var(--line-lead);
  }

  a,
  time {
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }

  a {
    text-decoration: underline;
  }
</style>
