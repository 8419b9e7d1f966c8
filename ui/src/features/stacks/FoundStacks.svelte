<!-- @component Stacks that Docker Compose runs on the computers, each with the way to adopt it. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Folded from "$design/Folded.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import ManagementFault from "$features/nodes/ManagementFault.svelte";
  import { describeUsage } from "$lib/format/container";
  import { pluralize } from "$lib/format/number";
  import type { FoundStack } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { listFoundStacks } from "$lib/state/adoption";
  import { cluster } from "$lib/state/cluster.svelte";
  import { containersOf, followContainers } from "$lib/state/containers.svelte";
  import { manageFault } from "$lib/state/management";
  import { repeat } from "$lib/state/repeat";

  import AdoptAll from "./AdoptAll.svelte";
  import AdoptStack from "./AdoptStack.svelte";
  import HandOver from "./HandOver.svelte";

  /** Polling interval. Each poll costs every computer's engine two requests. */
  const POLL_MS = 10_000;
  /** Number of rows that leave the rest of the page in view. */
  const MAX_OPEN_ROWS = 5;

  let stacks = $state.raw<readonly FoundStack[]>([]);
  let engineError = $state<string | null>(null);
  let chosen = $state.raw<FoundStack>();
  /** Computer whose stacks are adopted together. */
  let batchNode = $state<string>();

  const hasDialog = $derived(chosen !== undefined || batchNode !== undefined);
  const isPolling = $derived(adminReason() === null && !hasDialog);
  const nodes = $derived([...new Set(stacks.map(({ node }) => node))]);
  /** A computer without Docker needs no remark; one whose Docker is closed to Covey does. */
  const refusal = $derived(engineError?.includes("may not use Docker") ? engineError : undefined);

  const stacksOf = (id: string) => stacks.filter(({ node }) => node === id);
  /** A stack without a known file has to be adopted by itself. */
  const adoptableOn = (id: string) => stacksOf(id).filter(({ file }) => file !== null);
  const reasonFor = (id: string) => manageFault(id) ?? adminReason();

  const stateOf = ({ running, containers }: FoundStack) => {
    if (containers === 0) return "Only volumes";
    return running === 0 ? "Stopped" : `${running} of ${containers} running`;
  };

  function loadOf({ node, name }: FoundStack): string {
    const group = containersOf(node).groups.find((other) => other.is_stack && other.name === name);
    return group && group.running > 0 ? describeUsage(group) : "";
  }

  $effect(() => followContainers());
  $effect(() => {
    if (!isPolling) return undefined;
    return repeat(POLL_MS, listFoundStacks, (result) => {
      stacks = result.ok ? result.value.stacks : [];
      engineError = result.ok ? result.value.error : null;
    });
  });
</script>

{#snippet list(rows: readonly FoundStack[])}
  <ul>
    {#each rows as stack (`${stack.node} ${stack.name}`)}
      <li>
        <strong>{stack.name}</strong>
        <StatusMark tone={stack.running > 0 ? "ok" : "idle"} label={stateOf(stack)} />
        <span class="number quiet">{loadOf(stack)}</span>
        <code class="quiet">{stack.file ?? ""}</code>
        <Button
          small
          aria-label="Adopt {stack.name}"
          reason={reasonFor(stack.node)}
          onclick={() => (chosen = stack)}
        >
          Adopt
        </Button>
      </li>
    {/each}
  </ul>
{/snippet}

{#snippet computer(id: string)}
  {const all = $derived(stacksOf(id))}
  {const first = $derived(all.filter(({ running }) => running > 0).slice(0, MAX_OPEN_ROWS))}
  {const rest = $derived(all.filter((stack) => !first.includes(stack)))}
  {const fault = $derived(manageFault(id))}
  <div role="group" aria-label="Stacks on {cluster.nodeName(id)}">
    <header>
      <h3>On {cluster.nodeName(id)}</h3>
      {#if adoptableOn(id).length > 1}
        <Button small reason={reasonFor(id)} onclick={() => (batchNode = id)}>Adopt all…</Button>
      {/if}
    </header>
    {#if fault !== null}<p class="quiet"><ManagementFault node={id} /></p>{/if}
    {@render list(first)}
    {#if rest.length > 0}
      <Folded label={pluralize(rest.length, first.length > 0 ? "more stack" : "stopped stack")}>
        {@render list(rest)}
      </Folded>
    {/if}
  </div>
{/snippet}

{#if stacks.length > 0 || refusal !== undefined}
  <Section title="Stacks in Docker Compose" card>
    <p class="quiet">
      {refusal === undefined
        ? "Adopt a stack to give it snapshots and safe updates. Your files stay where they are."
        : `The stacks of this computer can't be listed: ${refusal.replaceAll("`", "")}`}
    </p>
    {#if !hasDialog}<HandOver />{/if}
    {#each nodes as id (id)}{@render computer(id)}{/each}
  </Section>
{/if}
{#if chosen}<AdoptStack stack={chosen} onclose={() => (chosen = undefined)} />{/if}
{#if batchNode !== undefined}
  <AdoptAll
    node={batchNode}
    stacks={adoptableOn(batchNode)}
    onclose={() => (batchNode = undefined)}
  />
{/if}

<style>
  p {
    margin-bottom: var(--space-2);
  }

  header {
    display: flex;
    align-items: center;
    justify-content: space-between;
    min-height: var(--size-control);
    margin-top: var(--space-2);
  }

  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-3);
    padding: var(--space-2) 0;
    border-top: var(--border-thin) solid var(--color-line);
  }

  li > code {
    flex-grow: 1;
    overflow-wrap: anywhere;
  }
</style>
