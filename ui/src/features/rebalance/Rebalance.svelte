<!-- @component Rebalance: preview, progress, and the result of the last plan. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Inspector from "$design/Inspector.svelte";
  import Section from "$design/Section.svelte";
  import { isOpen } from "$lib/format/plan";
  import type { NodeView, PlannedMove, PlanView, RebalanceStep } from "$lib/ipc/bindings";

  import Preview from "./Preview.svelte";
  import Progress from "./Progress.svelte";

  type Props = {
    /** Latest plan; null if none was ever made, undefined until loaded. */
    plan: PlanView | null | undefined;
    fault: string | undefined;
    nodes: readonly NodeView[];
    now: number;
    reason: string | null;
    nodeName: (id: string) => string;
    actions: {
      start: (moves: readonly PlannedMove[], interval_ms: number) => unknown;
      steer: (step: RebalanceStep) => unknown;
      read: () => unknown;
    };
    onclose: () => void;
  };
  const { plan, fault, nodes, now, reason, nodeName, actions, onclose }: Props = $props();

  const open = $derived(isOpen(plan));
  /**
   * Fingerprint that reloads the preview. It changes with the agent counts and the eligible nodes,
   * but not with each metric sample.
   */
  const basis = $derived(
    nodes
      .map(
        ({ id, state, agents, scheduling }) =>
          `${id} ${state} ${agents} ${scheduling !== undefined}`,
      )
      .join(),
  );
</script>

<Inspector title="Rebalance" kind="Cluster" {onclose}>
  {#snippet head()}
    <p class="quiet">Spreads agents evenly over the computers.</p>
  {/snippet}

  {#if fault}
    <Section title="In progress">
      <p class="fault" role="alert">Status unknown. {fault}</p>
      <Button small onclick={actions.read}>Try again</Button>
    </Section>
  {:else if plan === undefined}
    <p class="quiet loading" role="status">Loading…</p>
  {:else}
    {#if plan !== null && open}
      <Section title="In progress">
        <Progress {plan} {now} {reason} {nodeName} onsteer={actions.steer} />
      </Section>
    {:else}
      <Section title="Preview">
        <Preview {nodes} {basis} {reason} {nodeName} onstart={actions.start} />
      </Section>
    {/if}
    {#if plan !== null && !open}
      <Section title="Last rebalance">
        <Progress {plan} {now} {reason} {nodeName} onsteer={actions.steer} />
      </Section>
    {/if}
  {/if}
</Inspector>

<style>
  .fault {
    margin-bottom: var(--space-2);
    color: var(--color-text-bad);
  }

  .loading {
    padding-top: var(--space-4);
  }
</style>
