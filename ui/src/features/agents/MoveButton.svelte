<!-- @component Button that chooses the preferred computer of agents. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Popover from "$design/Popover.svelte";
  import { pinSentence } from "$lib/format/agent";
  import { commandLineOf } from "$lib/format/shell";
  import type { NodeView, PlacementStrategy } from "$lib/ipc/bindings";
  import { explainAgent } from "$lib/state/commands";

  type Props = {
    /** Subject of the labels: the name of the agent, or a count such as "3 agents". */
    what: string;
    /** True if `what` is a name. */
    isName: boolean;
    /** Name of a single agent. */
    agent: string | undefined;
    /** Preferred node; null if the agents have none, or differ. */
    pin: string | null;
    /** Placement strategy; unknown for several agents. */
    strategy: PlacementStrategy | undefined;
    /** Text about the data that a move leaves behind; empty if there is none. */
    warning: string;
    nodes: readonly NodeView[];
    reason: string | null;
    onmove: (to: string | null) => unknown;
  };
  const { what, isName, agent, pin, strategy, warning, nodes, reason, onmove }: Props = $props();

  let chosenNode = $state<string>();
  /** Reasons against each excluded node. */
  let excluded = $state.raw<ReadonlyMap<string, string>>(new Map());
  const target = $derived(chosenNode ?? pin ?? "");
  const name = $derived(nodes.find((node) => node.id === target)?.name ?? null);

  async function loadExclusions() {
    const result = agent === undefined ? undefined : await explainAgent(agent);
    const candidates = result?.ok ? result.value.candidates : [];
    excluded = new Map(
      candidates
        .filter(({ excluded }) => excluded.length > 0)
        .map(({ node, excluded }) => [node, excluded.join("; ")]),
    );
  }
</script>

<Popover label="Move {what}">
  {#snippet trigger({ open, opened })}
    <Button
      small
      {reason}
      aria-haspopup="dialog"
      aria-expanded={opened}
      onclick={() => {
        chosenNode = undefined;
        void loadExclusions();
        open();
      }}
    >
      Move…
    </Button>
  {/snippet}
  {#snippet body({ close })}
    <label>
      <span>Run {what} on</span>
      <select
        data-first
        value={target}
        onchange={(event) => (chosenNode = event.currentTarget.value)}
      >
        <option value="" disabled={strategy === "pinned"}>Any suitable computer</option>
        {#each nodes.filter(({ id, state }) => state === "alive" || id === pin) as node (node.id)}
          <option value={node.id}>
            {node.name}{node.id === pin ? " (preferred)" : ""}{excluded.has(node.id)
              ? " (excluded)"
              : ""}
          </option>
        {/each}
      </select>
    </label>
    <p>{pinSentence(name, strategy)}</p>
    {#if warning}<p class="warning">{warning}</p>{/if}
    {#if excluded.has(target)}<p>{name} can't run it now: {excluded.get(target)}.</p>{/if}
    <div class="row">
      <Button onclick={close}>Cancel</Button>
      <Button
        look="primary"
        onclick={() => {
          close();
          onmove(target === "" ? null : target);
        }}
      >
        Move {what}
      </Button>
    </div>
    {#if isName}
      <div class="line">
        <CommandLine line={commandLineOf("agent.move", what, name ?? "--anywhere")} />
      </div>
    {/if}
  {/snippet}
</Popover>

<style>
  label {
    display: grid;
    gap: var(--space-1);
    font-weight: var(--weight-medium);
  }

  select {
    height: var(--size-control);
    padding: 0 var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
  }

  p {
    margin: var(--space-2) 0 var(--space-3);
    color: var(--color-text-soft);
  }

  .warning {
    color: var(--color-text-bad);
  }

  .line {
    margin-top: var(--space-3);
  }

  .row {
    display: flex;
    justify-content: flex-end;
    gap: var(--space-2);
  }
</style>
