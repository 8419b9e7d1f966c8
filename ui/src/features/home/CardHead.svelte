<!-- @component Head of a computer's card. Pointing at the head shows where the agents would go. -->
<script lang="ts">
  import Cpu from "@lucide/svelte/icons/cpu";
  import Laptop from "@lucide/svelte/icons/laptop";
  import Monitor from "@lucide/svelte/icons/monitor";

  import StatusMark from "$design/StatusMark.svelte";
  import { isReachable, nodeStatus } from "$lib/format/node";
  import { count } from "$lib/format/number";
  import type { NodeView } from "$lib/ipc/bindings";
  import { nodeHref } from "$lib/state/route.svelte";

  import { describeComputer, isArm } from "./computer";
  import type { Scene } from "./scene";

  type Props = { node: NodeView; scene: Scene };
  const { node, scene }: Props = $props();

  const Icon = $derived(
    node.portable ? Laptop : isArm(node) && node.os === "linux" ? Cpu : Monitor,
  );
  const status = $derived(nodeStatus(node));
  const point = () => scene.point(node.id);
  const leave = () => scene.point(undefined);
</script>

<!-- The link offers the same to the keyboard. -->
<!-- svelte-ignore a11y_no_static_element_interactions -->
<header onpointerenter={point} onpointerleave={leave}>
  <Icon aria-hidden="true" />
  <div>
    <h2><a href={nodeHref(node.id)} onfocus={point} onblur={leave}>{node.name}</a></h2>
    <p class="quiet">{describeComputer(node)}</p>
  </div>
  {#if isReachable(node.state) && node.temperature_c !== undefined}
    <span class="quiet number" title="Temperature">{count(node.temperature_c)} °C</span>
  {/if}
  <span
    class={["condition", { unseen: status.tone === "ok" || node.state === "down" }]}
    title={status.label}
  >
    <StatusMark {...status} bare />
  </span>
</header>

<style>
  header {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    font-size: var(--text-small);
  }

  header > :global(svg) {
    flex: none;
    width: var(--space-6);
    height: var(--space-6);
    stroke-width: 1.6;
  }

  div {
    flex: 1;
    min-width: 0;
  }

  h2 {
    font-size: var(--text-lead);
    overflow-wrap: anywhere;
  }

  a {
    color: inherit;
  }

  span {
    display: inline-flex;
    white-space: nowrap;
  }
</style>
