<!--
  @component
  Steps of a workflow as a graph from left to right, with state and progress. The table below has
  the same content as text.
-->
<script lang="ts">
  import { pluralize } from "$lib/format/number";
  import { stepMark } from "$lib/format/workflow";
  import type { StepView } from "$lib/ipc/bindings";

  import { BOX, graphOf } from "./graph";

  /** A wide graph shrinks to this scale before it scrolls. */
  const MIN_SCALE = 0.75;

  type Props = { steps: readonly StepView[] };
  const { steps }: Props = $props();

  const graph = $derived(graphOf(steps));
  const shortName = (name: string) => (name.length > 14 ? `${name.slice(0, 13)}…` : name);
  const progressWidth = ({ ended, total }: StepView) =>
    total === 0 ? 0 : (BOX.width * ended) / total;
</script>

<!-- A region that scrolls must be reachable by keyboard. -->
<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<div class="scroll" tabindex="0" role="group" aria-label="Graph">
  <svg
    width={graph.width}
    viewBox="0 0 {graph.width} {graph.height}"
    style:min-width="{graph.width * MIN_SCALE}px"
    role="img"
    aria-label="Graph of {pluralize(steps.length, 'step')}"
  >
    {#each graph.lines as line (line)}<path d={line} />{/each}
    {#each graph.places as { step, x, y } (step.name)}
      <g data-tone={stepMark(step).tone} transform="translate({x} {y})">
        <title>{step.name}: {stepMark(step).label}</title>
        <rect class="box" width={BOX.width} height={BOX.height} rx="4" />
        <rect class="bar" y={BOX.height - 3} width={progressWidth(step)} height="3" />
        <text x="8" y={BOX.height / 2 + 4}>{shortName(step.name)}</text>
      </g>
    {/each}
  </svg>
</div>

<style>
  .scroll {
    max-height: var(--size-tall);
    padding: var(--space-1);
    overflow: auto;
  }

  svg {
    max-width: 100%;
    overflow: visible;
  }

  path {
    fill: none;
    stroke: var(--color-line-strong);
  }

  g {
    color: var(--color-status-idle);
  }

  .box {
    fill: var(--color-raised);
    stroke: currentcolor;
    stroke-width: 1.5;
  }

  .bar {
    fill: currentcolor;
  }

  text {
    fill: var(--color-text);
    font-size: var(--text-small);
  }

  [data-tone="ok"] {
    color: var(--color-status-ok);
  }

  [data-tone="active"] {
    color: var(--color-status-active);
  }

  [data-tone="warn"] {
    color: var(--color-status-warn);
  }

  [data-tone="bad"] {
    color: var(--color-status-bad);
  }

  [data-tone="moving"] {
    color: var(--color-status-moving);
  }
</style>
