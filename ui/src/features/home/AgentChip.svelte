<!-- @component Chip of an agent. Dragging the chip, or pressing its grip, moves the agent. -->
<script lang="ts">
  import GripVertical from "@lucide/svelte/icons/grip-vertical";

  import { keyFigure, kindOf, webPageOf } from "$lib/format/agent";
  import type { AgentView } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { agentHref } from "$lib/state/route.svelte";

  import Chip from "./Chip.svelte";
  import { HEALTH_MARKS } from "./picture";
  import type { Scene } from "./scene";

  type Props = { agent: AgentView; scene: Scene };
  const { agent, scene }: Props = $props();

  const mark = $derived(HEALTH_MARKS[agent.health]);
  const isMovable = $derived(scene.canMove && agent.health !== "stopped");
  const isPointed = $derived(agent.node !== null && scene.pointed === agent.node);
  const figure = $derived.by(() => {
    if (isPointed && agent.health === "healthy") {
      return agent.takeover ? `would go to ${cluster.nodeName(agent.takeover.node)}` : "would stop";
    }
    if (agent.moving_to !== undefined) return `moving to ${cluster.nodeName(agent.moving_to)}`;
    if (agent.health_note !== undefined) return agent.health_note;
    return agent.health === "healthy" ? keyFigure(agent, now()) : mark.label.toLowerCase();
  });
  const isLit = $derived(scene.moves.has(agent.id) || scene.dragged === agent.id);
</script>

<Chip
  name={agent.id}
  href={agentHref(agent.id)}
  webPage={agent.node === null || agent.health === "stopped" ? undefined : webPageOf(agent)}
  {figure}
  look={agent.health === "unhealthy" ? "bad" : isLit ? "lit" : "plain"}
  {mark}
  data-row="agent {agent.id}"
  data-movable={isMovable ? "" : undefined}
  onpointerdown={isMovable ? (press) => scene.grab(press, agent) : undefined}
>
  <span class="kind">{@render scene.icon(kindOf(agent))}</span>
  {#if isMovable}
    <button
      type="button"
      aria-label="Move {agent.id}…"
      aria-haspopup="dialog"
      title="Drag to another computer, or click"
      onclick={() => scene.askToMove(agent.id)}><GripVertical aria-hidden="true" /></button
    >
  {/if}
</Chip>

<style>
  .kind {
    display: inline-flex;
  }

  button {
    position: absolute;
    inset: calc(-1 * var(--space-1));
    display: grid;
    place-items: center;
    opacity: 0;
    cursor: inherit;
  }

  :global([data-movable]) {
    cursor: grab;
  }

  button:focus-visible,
  :global([data-movable]:hover) button {
    opacity: 1;
  }

  .kind:has(+ button:focus-visible),
  :global([data-movable]:hover) .kind {
    opacity: 0;
  }
</style>
