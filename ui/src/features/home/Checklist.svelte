<!-- @component The one list of what is left to set up. It ends in the drill, and then goes away. -->
<script lang="ts">
  import Circle from "@lucide/svelte/icons/circle";
  import CircleCheck from "@lucide/svelte/icons/circle-check";
  import CircleMinus from "@lucide/svelte/icons/circle-minus";
  import type { Snippet } from "svelte";

  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import type { NodeView } from "$lib/ipc/bindings";
  import { backup } from "$lib/state/backup.svelte";
  import { checklist } from "$lib/state/checklist.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { go } from "$lib/state/route.svelte";

  import Autostart from "./Autostart.svelte";
  import { neededComputers, type Step, type StepKey, stepsOf } from "./checklist";

  type Props = {
    /** Reason why no other computer is found, if one is known. */
    discovery: Snippet;
    drill: Snippet<[NodeView]>;
  };
  const { discovery, drill }: Props = $props();

  /** Time for which a passed drill is shown. It then ends the list in every window. */
  const RESULT_MS = 86_400_000;
  const MARKS = { done: CircleCheck, skipped: CircleMinus, open: Circle };

  let chosen = $state<StepKey>();

  const server = $derived(
    cluster.nodes.find((node) => node.drill?.state === "running") ??
      cluster.nodes.find((node) => node.drill?.state === "passed") ??
      cluster.nodeById.get(cluster.status?.verdict?.node ?? ""),
  );
  const isOver = $derived(
    server?.drill?.state === "passed" && now() - server.drill.started > RESULT_MS,
  );
  const starters = $derived(
    neededComputers(cluster.nodes, cluster.agents).map(({ id, name }) => {
      const state = checklist.setup?.autostart.find(({ node }) => node === id)?.state;
      return { id, name, state };
    }),
  );
  const steps = $derived(
    checklist.setup && backup.view && !isOver
      ? stepsOf({
          ...checklist.setup,
          starters,
          backup: backup.view,
          computers: cluster.nodes.length,
          server,
        })
      : [],
  );
  const open = $derived(steps.filter((step) => stateOf(step) === "open"));
  /** A new computer usually joins a cluster, which then decides all other steps. */
  const isNew = $derived(cluster.alone && cluster.agents.length === 0);
  const current = $derived(
    steps.find(({ key }) => key === chosen) ??
      open.find(({ key }) => !isNew || key === "computer") ??
      open[0] ??
      steps.at(-1),
  );

  $effect(() => (isOver ? checklist.close() : checklist.follow()));

  function stateOf({ key, isDone }: Step) {
    if (isDone) return "done";
    return checklist.has(key) ? "skipped" : "open";
  }

  function skip(key: StepKey) {
    checklist.skip(key);
    chosen = undefined;
    if (open.length === 0 && key === "drill") checklist.close();
  }
</script>

{#if current}
  {const { key, text, action, isDone } = $derived(current)}
  <Section title="Checklist" card>
    {#snippet tools()}
      <span class="quiet">{steps.filter((step) => step.isDone).length} of {steps.length} done</span>
    {/snippet}
    <ol>
      {#each steps as step (step.key)}
        {const state = $derived(stateOf(step))}
        {const Mark = $derived(MARKS[state])}
        <li>
          <button
            type="button"
            data-state={state}
            aria-label="{step.title}: {state}"
            aria-current={step.key === key ? "step" : undefined}
            onclick={() => (chosen = step.key)}
          >
            <Mark aria-hidden="true" />{step.title}
          </button>
        </li>
      {/each}
    </ol>
    <div class="step">
      {#if text !== ""}<p>{text}</p>{/if}
      {#if key === "drill" && server}
        <div class={["drill", { wide: server.drill }]}>{@render drill(server)}</div>
      {:else if key === "autostart"}
        <Autostart {starters} />
      {:else if action && !isDone}
        <!-- Most computers find each other, so the button of that step is the exception. -->
        <Button small look={key === "computer" ? "plain" : "primary"} onclick={() => go(action.to)}>
          {action.label}
        </Button>
      {/if}
      {#if open.length === 0}
        <Button small look="primary" onclick={() => checklist.close()}>Close the checklist</Button>
      {:else if stateOf(current) === "open"}
        <Button small look="ghost" onclick={() => skip(key)}>Skip</Button>
      {/if}
    </div>
    {#if key === "computer"}{@render discovery()}{/if}
  </Section>
{/if}

<style>
  ol,
  .step {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-half);
  }

  li button {
    display: flex;
    align-items: center;
    gap: var(--space-1);
    min-height: var(--size-control-small);
    padding: 0 var(--size-meter);
    border-radius: var(--radius-control);
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }

  li button:hover {
    background: var(--color-hover);
  }

  li button[aria-current] {
    background: var(--color-selected);
    color: var(--color-text);
  }

  li :global(svg) {
    width: var(--size-icon);
    height: var(--size-icon);
    stroke-width: 1.75;
  }

  [data-state="done"] :global(svg) {
    color: var(--color-status-ok);
  }

  .step {
    gap: var(--space-2);
    margin-top: var(--space-2);
  }

  .step > p {
    flex: 1 1 var(--size-card);
  }

  /* The computer's page says what else would stop. */
  .drill > :global(p) {
    display: none;
  }

  .drill > :global(.start),
  .drill :global(.state) {
    margin-top: 0;
  }

  .wide {
    display: grid;
    flex-basis: 100%;
    gap: var(--space-2);
  }
</style>
