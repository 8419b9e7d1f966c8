<!--
  @component
  Map of the cluster as one node sees it: nodes filled by load, agents as dots, messages as pulses.
-->
<script lang="ts">
  import type { AgentView, EventRecord, NodeView, TrafficView } from "$lib/ipc/bindings";
  import { eventTone } from "$lib/format/event";
  import { pluralize } from "$lib/format/number";
  import { appearance, isMotionEnabled } from "$lib/state/appearance.svelte";

  import type { Fill } from "./fill";
  import Hint from "./Hint.svelte";
  import { type Colors, readColors, watchColors } from "./colors";
  import { Layers } from "./layers";
  import { Motion } from "./motion";
  import { outline, type Scene, SceneBuilder } from "./scene";
  import { hintOf, type Target, targetAt } from "./target";

  type Props = {
    nodes: readonly NodeView[];
    agents: readonly AgentView[];
    traffic: readonly TrafficView[];
    /** Metric that the fill of a node shows. */
    fill: Fill;
    /** Size of the map as a multiple of its scrolling frame. */
    zoom: number;
    newest: EventRecord | undefined;
    onnode: (id: string) => void;
    onagent: (name: string) => void;
  };
  const { nodes, agents, traffic, fill, zoom, newest, onnode, onagent }: Props = $props();

  /**
   * Minimum intervals between redraws of the static layers. New metrics can wait. Starts and losses
   * cannot, but twenty redraws a second are enough for a burst of them.
   */
  const METRICS_REDRAW_MS = 250;
  const EVENTS_REDRAW_MS = 50;

  /** Minimum distance of a hint from the edge, in pixels: half the width of most hints. */
  const HINT_MARGIN = 70;

  let box: HTMLElement;
  /** Hidden element through which the theme's colours are resolved. */
  let probe: HTMLElement;
  let canvas: HTMLCanvasElement;
  let width = $state(0);
  let height = $state(0);
  let hint = $state.raw<{ x: number; y: number; title: string; note: string }>();

  const builder = new SceneBuilder();
  const motion = new Motion();
  const layers = new Layers();
  let scene: Scene | undefined;
  let colors: Colors | undefined;
  let previousZoom = 1;
  let drawnAt = 0;
  /** Key of the scene that was drawn last; see `outline`. */
  let drawnOutline = "";
  let dueAt = Infinity;
  let redrawTimer: ReturnType<typeof setTimeout> | undefined;
  /** Id of the requested animation frame; 0 if none is requested. */
  let frame = 0;
  let lastEvent: EventRecord | undefined;

  const downCount = $derived(nodes.filter(({ state }) => state === "down").length);
  const summary = $derived(
    `Map of ${pluralize(nodes.length, "node")} and ${pluralize(agents.length, "agent")}. ` +
      `${downCount === 0 ? "" : `${pluralize(downCount, "node")} unreachable. `}Press T for a table.`,
  );

  $effect(() => {
    void [traffic, fill, width, height];
    scheduleRedraw(
      drawnAt + (outline(nodes, agents) === drawnOutline ? METRICS_REDRAW_MS : EVENTS_REDRAW_MS),
    );
  });

  $effect(() => {
    // Zooms around the centre.
    const factor = zoom / previousZoom;
    previousZoom = zoom;
    box.scrollLeft = (box.scrollLeft + box.clientWidth / 2) * factor - box.clientWidth / 2;
    box.scrollTop = (box.scrollTop + box.clientHeight / 2) * factor - box.clientHeight / 2;
    scheduleRedraw(0);
  });

  $effect(() => {
    void appearance();
    recolour();
  });

  $effect(() => {
    if (
      newest !== undefined &&
      lastEvent !== undefined &&
      newest !== lastEvent &&
      isMotionEnabled()
    ) {
      motion.ripple(newest.origin, eventTone(newest), performance.now());
      startAnimation();
    }
    lastEvent = newest;
  });

  $effect(() => {
    const stopWatching = watchColors(recolour);
    return () => {
      stopWatching();
      clearTimeout(redrawTimer);
      cancelAnimationFrame(frame);
    };
  });

  function recolour() {
    colors = undefined;
    scheduleRedraw(0);
  }

  /** Schedules a redraw of the static layers at `at`, unless an earlier one is scheduled. */
  function scheduleRedraw(at: number) {
    if (at >= dueAt) return;
    clearTimeout(redrawTimer);
    dueAt = at;
    redrawTimer = setTimeout(rebuildScene, Math.max(0, at - performance.now()));
  }

  function rebuildScene() {
    dueAt = Infinity;
    if (width === 0 || height === 0) return;
    drawnAt = performance.now();
    drawnOutline = outline(nodes, agents);
    const zoomedSize = { width: width * zoom, height: height * zoom };
    scene = builder.build({ nodes, agents, traffic, fill, ...zoomedSize });
    const owners = new Map(agents.map((agent) => [agent.id, agent.node ?? ""]));
    if (isMotionEnabled()) motion.trackAgents(scene, owners, drawnAt);
    redraw();
  }

  /** Draws the visible part. */
  function redraw() {
    if (scene === undefined) return;
    colors ??= readColors(probe);
    const { scrollLeft: left, scrollTop: top } = box;
    const ratio = Math.min(2, devicePixelRatio);
    layers.draw(canvas, scene, colors, { left, top, width, height, ratio });
    if (frame === 0) paint(performance.now());
  }

  function startAnimation() {
    if (frame === 0) frame = requestAnimationFrame(paint);
  }

  function paint(at: number) {
    frame = 0;
    const context = canvas.getContext("2d");
    if (context === null || scene === undefined || colors === undefined) return;
    const isAnimated = isMotionEnabled();
    context.setTransform(1, 0, 0, 1, 0, 0);
    context.clearRect(0, 0, canvas.width, canvas.height);
    layers.copy("links", context);
    const hasPulses = isAnimated && motion.drawBelow(context, scene, colors, at);
    layers.copy("nodes", context);
    const hasFlights = isAnimated && motion.drawAbove(context, scene, colors, at);
    if (hasPulses || hasFlights) startAnimation();
  }

  function targetUnder(event: MouseEvent): Target | undefined {
    const { left, top } = canvas.getBoundingClientRect();
    const x = event.clientX - left + box.scrollLeft;
    return scene && targetAt(scene, x, event.clientY - top + box.scrollTop);
  }

  function onpointermove(event: PointerEvent) {
    const target = targetUnder(event);
    // Near an edge, the hint moves inwards so that it is not clipped.
    hint = target && {
      x: Math.max(HINT_MARGIN, Math.min(width * zoom - HINT_MARGIN, target.x)),
      y: Math.max(HINT_MARGIN, target.y),
      ...hintOf(target, { nodes, agents, fill }),
    };
  }

  function onclick(event: MouseEvent) {
    const target = targetUnder(event);
    if (target?.kind === "node") onnode(target.id);
    if (target?.kind === "agent") onagent(target.id);
  }
</script>

<!-- A region that scrolls must be reachable by keyboard. -->
<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<div
  bind:this={box}
  bind:clientWidth={width}
  bind:clientHeight={height}
  class={["map", { zoomed: zoom > 1 }]}
  role="group"
  aria-label="Map"
  tabindex={zoom > 1 ? 0 : undefined}
  onscroll={redraw}
>
  <span bind:this={probe} hidden></span>
  <div class="ground" style:width="{100 * zoom}%" style:height="{100 * zoom}%">
    <!-- The table offers the same actions to keyboard users. -->
    <!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_noninteractive_element_interactions -->
    <div
      class={["canvas", { target: hint !== undefined }]}
      style:width="{width}px"
      style:height="{height}px"
      role="img"
      aria-label={summary}
      {onpointermove}
      onpointerleave={() => (hint = undefined)}
      {onclick}
    >
      <canvas bind:this={canvas}></canvas>
    </div>
    {#if hint}<Hint {...hint} />{/if}
  </div>
</div>

<style>
  .map {
    flex: 1;
    min-height: 0;
    overflow: hidden;
    contain: strict;
  }

  .zoomed {
    overflow: auto;
  }

  .ground {
    position: relative;
  }

  .canvas {
    position: sticky;
    top: 0;
    left: 0;
  }

  canvas {
    display: block;
    width: 100%;
    height: 100%;
  }

  .target {
    cursor: pointer;
  }
</style>
