<!-- @component Bar of the timeline: one instance of an agent, from start to end. -->
<script lang="ts">
  import { agentHref } from "$lib/state/route.svelte";

  import type { Bar } from "./chart";
  import { instanceLabel } from "./sentence";

  type Props = {
    bar: Bar;
    /** Day whose times are shown without a date. */
    today: number;
    /** True for the bar that the Tab key reaches. */
    isTabStop: boolean;
    nodeName: (id: string) => string;
    /** Receives `true` on hover or focus, and `false` afterwards. */
    onhover: (hovered: boolean) => void;
    onfocus: () => void;
  };
  const { bar, today, isTabStop, nodeName, onhover, onfocus }: Props = $props();

  /** Minimum width of a bar with a label, in pixels. */
  const MIN_LABELLED_WIDTH = 44;
  /** Width in pixels that most names need. */
  const NAME_WIDTH = 120;

  /**
   * The instance keeps its identity while the bar moves, so deriving the label from it avoids
   * recomputing the label on each tick.
   */
  const instance = $derived(bar.instance);
  const label = $derived(instanceLabel(instance, today, nodeName));
  const isNameOutside = $derived(
    bar.width < NAME_WIDTH && bar.roomBefore > Math.max(bar.width, MIN_LABELLED_WIDTH),
  );
</script>

<a
  data-stop
  data-lane={instance.node}
  data-end={instance.end}
  class={{ open: instance.until === null }}
  href={agentHref(instance.agent)}
  tabindex={isTabStop ? 0 : -1}
  aria-label={label}
  style:left="{bar.left}px"
  style:top="{bar.top}px"
  style:width="{bar.width}px"
  style:height="{bar.height}px"
  style:line-height="{bar.height - 2}px"
  onpointerenter={() => onhover(true)}
  onpointerleave={() => onhover(false)}
  onfocus={() => {
    onhover(true);
    onfocus();
  }}
  onblur={() => onhover(false)}
>
  {#if bar.arrived}<i class="diamond"></i>{/if}
  {#if bar.width > MIN_LABELLED_WIDTH && !isNameOutside}<span>{instance.agent}</span>{/if}
  {#each bar.restarts as left, i (i)}<i class="notch" style:left="{left}px"></i>{/each}
</a>
{#if isNameOutside}
  <span
    class="outside clip"
    aria-hidden="true"
    style:left="{bar.left - bar.roomBefore}px"
    style:top="{bar.top}px"
    style:width="{bar.roomBefore}px"
    style:line-height="{bar.height}px"
  >
    {instance.agent}
  </span>
{/if}

<style>
  a {
    position: absolute;
    overflow: hidden;
    border: var(--border-thin) solid var(--color-status-ok);
    border-radius: var(--radius-small);
    background: var(--color-surface);
    color: var(--color-text);
    font-size: var(--text-tiny);
    text-decoration: none;
    text-overflow: ellipsis;
    white-space: nowrap;
  }

  .open {
    border-right: none;
    border-top-right-radius: 0;
    border-bottom-right-radius: 0;
  }

  [data-end="ended"] {
    border-color: var(--color-status-idle);
    color: var(--color-text-quiet);
  }

  /* Only the end is marked: the instance ran well until then. */
  [data-end="failed"],
  [data-end="lost"] {
    border-right: var(--space-1) solid var(--color-status-bad);
  }

  [data-end="moved"] {
    border-right-color: var(--color-status-moving);
  }

  a:hover,
  a:focus-visible {
    background: var(--color-selected);
  }

  span {
    position: relative;
    padding: 0 var(--space-2) 0 var(--space-3);
  }

  .outside {
    position: absolute;
    font-size: var(--text-tiny);
    text-align: right;
    pointer-events: none;
  }

  .diamond {
    position: absolute;
    top: 50%;
    left: 0;
    width: var(--space-2);
    height: var(--space-2);
    background: var(--color-status-moving);
    transform: translateY(-50%) rotate(45deg);
  }

  .notch {
    position: absolute;
    top: 0;
    bottom: 0;
    border-left: var(--border-focus) solid var(--color-text);
  }
</style>
