<!-- @component The last few events, newest first. -->
<script lang="ts">
  import Check from "@lucide/svelte/icons/check";
  import Minus from "@lucide/svelte/icons/minus";
  import MoveRight from "@lucide/svelte/icons/move-right";
  import OctagonAlert from "@lucide/svelte/icons/octagon-alert";
  import Play from "@lucide/svelte/icons/play";
  import TriangleAlert from "@lucide/svelte/icons/triangle-alert";

  import type { Tone } from "$design/tone";
  import { type Fold, lineOf } from "$lib/format/fold";
  import { formatDateTime, formatMinute } from "$lib/format/time";

  import Sentence from "./Sentence.svelte";

  type Props = {
    folds: readonly Fold[];
    now: number;
    nodeName: (id: string) => string;
    /** Text that is shown if there are no events. */
    none: string;
  };
  const { folds, now, nodeName, none }: Props = $props();

  const ICONS = {
    ok: Check,
    active: Play,
    warn: TriangleAlert,
    bad: OctagonAlert,
    moving: MoveRight,
    idle: Minus,
  } as const satisfies Record<Tone, unknown>;
</script>

<ol>
  {#each folds as fold (fold.key)}
    {const { tone, label, parts } = $derived(lineOf(fold))}
    {const at = $derived(fold.events[0].stamp.wall)}
    {const Icon = $derived(ICONS[tone])}
    <li>
      <span class={["mark", tone]} role="img" aria-label={label}><Icon aria-hidden="true" /></span>
      <p><Sentence {parts} {nodeName} /></p>
      <time class="number quiet" title={formatDateTime(at)}>{formatMinute(at, now)}</time>
    </li>
  {:else}
    <li class="quiet">{none}</li>
  {/each}
</ol>

<style>
  ol {
    display: grid;
    gap: var(--space-2);
  }

  li {
    display: flex;
    gap: var(--space-2);
  }

  .mark {
    display: inline-flex;
    align-items: center;
    height: var(--line-body);
    color: var(--color-text-quiet);
  }

  .mark :global(svg) {
    width: var(--size-icon);
    height: var(--size-icon);
    stroke-width: 1.75;
  }

  .warn {
    color: var(--color-status-warn);
  }

  .bad {
    color: var(--color-status-bad);
  }

  p {
    flex: 1;
    min-width: 0;
    overflow-wrap: anywhere;
  }

  time {
    flex: none;
    font-size: var(--text-small);
    white-space: nowrap;
  }
</style>
