<!-- @component Chip of an agent. Dragging the chip, or pressing its grip, moves the agent. -->
<script lang="ts">
  import GripVertical from "@lucide/svelte/icons/grip-vertical";

  import { activityOf, webPageOf } from "$lib/format/agent";
  import type { AgentView, FailoverTargetView } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { agentHref } from "$lib/state/route.svelte";

  import Chip from "./Chip.svelte";
  import { HEALTH_MARKS } from "./picture";
  import { continues, protectionOf } from "./protection";
  import ProtectionMark from "./ProtectionMark.svelte";
  import type { Scene } from "./scene";

  type Props = {
    agent: AgentView;
    /** Verdict about the failure of its computer; undefined while unknown. */
    target?: FailoverTargetView | undefined;
    scene: Scene;
  };
  const { agent, target, scene }: Props = $props();

  const mark = $derived(HEALTH_MARKS[agent.health]);
  const isMovable = $derived(scene.canMove && agent.health !== "stopped");
  const isPointed = $derived(agent.node !== null && scene.pointed === agent.node);
  const protection = $derived(
    target &&
      protectionOf(agent, target, {
        problems: cluster.problems,
        nodeName: (id) => cluster.nodeName(id),
        now: now(),
      }),
  );
  const weakness = $derived(
    protection?.level === "full" ? undefined : protection?.label.toLowerCase(),
  );
  const figure = $derived.by(() => {
    if (isPointed && agent.health === "healthy") {
      return agent.takeover ? `would go to ${cluster.nodeName(agent.takeover.node)}` : "would stop";
    }
    if (agent.moving_to !== undefined) return `moving to ${cluster.nodeName(agent.moving_to)}`;
    if (agent.health_note !== undefined) return agent.health_note;
    if (agent.health !== "healthy") return mark.label.toLowerCase();

    // Where a failover is possible, the lack of one matters more than the traffic.
    if (target && !continues(target) && !cluster.alone) return weakness ?? "";
    return activityOf(agent) ?? weakness ?? "";
  });
  const isLit = $derived(scene.moves.has(agent.id) || scene.dragged === agent.id);
  const look = $derived.by(() => {
    if (agent.health === "unhealthy") return "bad";
    if (isLit) return "lit";
    return figure === weakness ? "weak" : "plain";
  });
</script>

{#snippet below()}
  {@render scene.uptime(agent)}
  {#if protection}<ProtectionMark name={agent.id} {protection} />{/if}
{/snippet}

<Chip
  name={agent.id}
  href={agentHref(agent.id)}
  webPage={agent.node === null || agent.health === "stopped" ? undefined : webPageOf(agent)}
  {figure}
  {look}
  {mark}
  {below}
  data-row="agent {agent.id}"
  data-exception={agent.health !== "healthy" || weakness !== undefined ? "" : undefined}
  data-movable={isMovable ? "" : undefined}
  onpointerdown={isMovable ? (press) => scene.grab(press, agent) : undefined}
>
  <span class="kind">{@render scene.icon(agent, false)}</span>
  {#if isMovable}
    <button
      type="button"
      aria-label="Move {agent.id}…"
      aria-haspopup="dialog"
      title="Drag to another computer, or click"
      onclick={() => scene.askToMove(agent.id)}
    >
      <GripVertical aria-hidden="true" />
    </button>
  {/if}
</Chip>

<style>
  .kind {
    display: inline-flex;
  }

  button {
    position: absolute;
    inset: 0;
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
