<!-- @component Card of a computer: its measurements, its agents, and the agents it would take over. -->
<script lang="ts">
  import Moon from "@lucide/svelte/icons/moon";
  import Power from "@lucide/svelte/icons/power";
  import Unplug from "@lucide/svelte/icons/unplug";
  import type { Snippet } from "svelte";

  import Button from "$design/Button.svelte";
  import { canWake, DISK_STATES } from "$lib/format/node";
  import { pluralize } from "$lib/format/number";
  import { listOrCount } from "$lib/format/text";
  import type { NodeView } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { wakeNode } from "$lib/state/commands";

  import CardHead from "./CardHead.svelte";
  import { describeAbsence, describeCondition } from "./computer";
  import Ghosts from "./Ghosts.svelte";
  import type { Hosted } from "./picture";
  import Running from "./Running.svelte";
  import type { Scene } from "./scene";
  import Standby from "./Standby.svelte";
  import Unadopted from "./Unadopted.svelte";
  import Vitals from "./Vitals.svelte";

  type Props = {
    node: NodeView;
    /** Undefined for a computer that is not reachable. */
    hosted: Hosted | undefined;
    /** Names of the computers to which the link is broken. */
    unlinked: readonly string[];
    scene: Scene;
    /** Takes a whole row of the picture. */
    isWide: boolean;
    /** Replaces the list of agents. */
    invitation?: Snippet | undefined;
  };
  const { node, hosted, unlinked, scene, isWide, invitation }: Props = $props();

  const departures = $derived([...scene.moves.values()].filter(({ from }) => from === node.id));
  const condition = $derived(
    node.disk === "healthy" ? describeCondition(node) : DISK_STATES[node.disk].label,
  );
  const isLost = $derived(node.state === "down" && !node.away);
  const AbsenceIcon = $derived(
    node.state === "down" ? Unplug : node.state === "left" ? Power : Moon,
  );
</script>

<section
  aria-label={node.name}
  data-computer={node.id}
  class={{
    wide: isWide,
    absent: !hosted,
    lost: isLost,
    lit: scene.dropTarget === node.id || (hosted && scene.pointed === node.id),
  }}
>
  <CardHead {node} {scene} />
  {#if unlinked.length > 0}
    <p class="note bad">Does not reach {listOrCount(unlinked, "computer").join("")}</p>
  {/if}
  {#if hosted}
    {#if condition}<p class="note">{condition}</p>{/if}
    <Vitals {node} />
    <div class={["rows", { invitation }]}>
      {#if invitation}{@render invitation()}{:else}
        <Running {node} agents={hosted.running} {scene} />
      {/if}
      {#if departures.length > 0}<Ghosts moves={departures} {scene} />{/if}
    </div>
    <Unadopted node={node.id} onadopt={scene.showFound} />
    {#if hosted.standby.length > 0}<Standby agents={hosted.standby} {scene} />{/if}
  {:else}
    <div class="absence">
      <AbsenceIcon aria-hidden="true" />
      <strong>{describeAbsence(node, now())}</strong>
      {#if departures.length > 0}
        <span>{pluralize(departures.length, "agent")} moved elsewhere.</span>
      {/if}
    </div>
    {#if departures.length > 0}<Ghosts moves={departures} {scene} />{/if}
    {#if canWake(node.state) && !node.away}
      <div class="wake">
        <Button
          aria-label="Wake {node.name}"
          reason={adminReason()}
          onclick={() => wakeNode(node.id, node.name)}
        >
          <Power aria-hidden="true" />Wake
        </Button>
      </div>
    {/if}
  {/if}
</section>

<style>
  section {
    display: flex;
    flex-direction: column;
    gap: var(--space-3);
    min-width: 0;
    padding: var(--space-3);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-panel);
    background: var(--color-surface);
    transition: border-color var(--motion-calm);
  }

  .wide {
    grid-column: 1 / -1;
  }

  /* The measurements lie beside the name, which leaves the first screen to the agents. */
  @media (width >= 1024px) {
    .wide {
      display: grid;
      grid-template-columns: var(--size-card) minmax(0, 1fr);
      column-gap: var(--space-6);
    }

    .wide > :global(:not(header, .frame)) {
      grid-column: 1 / -1;
    }

    .wide > :global(.frame) {
      grid-area: 1 / 2;
      align-self: center;
    }
  }

  .absent {
    border-style: dashed;
    border-color: var(--color-line-strong);
    background: none;
    color: var(--color-text-quiet);
  }

  .lost {
    border-color: var(--color-status-bad);
  }

  .lit {
    border-color: var(--color-accent);
  }

  .rows {
    display: grid;
    gap: var(--size-meter);
  }

  .invitation {
    flex: 1;
    border-radius: var(--radius-card);
    background: var(--color-chip);
  }

  .note {
    padding: var(--space-1) var(--space-2);
    border-radius: var(--radius-control);
    background: var(--color-soft-warn);
    color: var(--color-text);
    font-size: var(--text-small);
  }

  .bad {
    background: var(--color-soft-bad);
  }

  .absence {
    display: grid;
    place-content: center;
    justify-items: center;
    gap: var(--space-half);
    min-height: calc(var(--size-plot) - var(--space-3));
    text-align: center;
  }

  .absence:not(:has(+ :global(ul))) {
    flex: 1;
  }

  .absence span {
    font-size: var(--text-small);
  }

  .lost .absence :global(svg) {
    color: var(--color-status-bad);
  }

  .wake {
    display: grid;
    justify-items: center;
    margin-top: auto;
  }
</style>
