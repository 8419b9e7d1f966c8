<!-- @component Stacks that are adopted or released one after another, each with its state. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import type { Tone } from "$design/tone";
  import type { StackOutcome } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";

  import HandOver from "./HandOver.svelte";

  type Props = {
    names: readonly string[];
    goal: "Adopted" | "Released";
    /** Undefined until the last stack has had its turn. */
    outcomes: readonly StackOutcome[] | undefined;
  };
  const { names, goal, outcomes }: Props = $props();

  /** Position of the stack whose turn it is. */
  let turn = $state(0);

  function advance(active: readonly string[]) {
    turn = Math.max(turn, ...active.map((name) => names.indexOf(name)));
  }

  function stateOf(name: string, index: number): { tone: Tone; label: string } {
    if (outcomes === undefined && index > turn) return { tone: "idle", label: "Waiting" };
    if (outcomes === undefined && index === turn) return { tone: "active", label: "In progress" };

    // The outcomes arrive together at the end. Until then, the list of agents tells.
    const isAgent = cluster.agent(name) !== undefined;
    const hasSucceeded = outcomes
      ? outcomes[index]?.error === null
      : isAgent === (goal === "Adopted");
    return hasSucceeded ? { tone: "ok", label: goal } : { tone: "bad", label: "Failed" };
  }
</script>

{#if outcomes === undefined}<HandOver onprogress={advance} />{/if}
<ol aria-label="Stacks">
  {#each names as name, index (name)}
    {const error = $derived(outcomes?.[index]?.error)}
    <li>
      <strong>{name}</strong>
      <StatusMark {...stateOf(name, index)} />
      {#if error}<p class="bad" role="alert">{error.replaceAll("`", "")}</p>{/if}
    </li>
  {/each}
</ol>

<style>
  li {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    gap: var(--space-1) var(--space-3);
    padding: var(--space-2) 0;
    border-top: var(--border-thin) solid var(--color-line);
  }

  .bad {
    flex-basis: 100%;
    color: var(--color-text-bad);
    font-size: var(--text-small);
  }
</style>
