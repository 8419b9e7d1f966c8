<!-- @component The node's list of problems, the worst first, each with its remedies as buttons. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { count } from "$lib/format/number";
  import { firstProblems } from "$lib/format/problem";
  import type { ProblemView } from "$lib/ipc/bindings";

  import Problem from "./Problem.svelte";

  type Props = { label: string; problems: readonly ProblemView[] };
  const { label, problems }: Props = $props();

  let isUnfolded = $state(false);

  const open = $derived(problems.filter(({ dismissed }) => !dismissed));
  const first = $derived(firstProblems(open));
  const foldedCount = $derived(problems.length - first.length);
  const foldedWord = $derived(first.length < open.length ? "more" : "dismissed");
</script>

{#if problems.length > 0}
  <section class={{ card: isUnfolded || open.length > 0 }} aria-label={label}>
    <ul>
      {#each isUnfolded ? problems : first as problem (JSON.stringify( [problem.subject, problem.text] ))}
        <Problem {problem} />
      {/each}
    </ul>
    {#if foldedCount > 0}
      <div class="more">
        <Button
          small
          look="ghost"
          aria-expanded={isUnfolded}
          onclick={() => (isUnfolded = !isUnfolded)}
        >
          {isUnfolded ? "Show fewer" : `Show ${count(foldedCount)} ${foldedWord}`}
        </Button>
      </div>
    {/if}
  </section>
{/if}

<style>
  .card {
    display: grid;
    gap: var(--space-2);
    padding: var(--space-3);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-panel);
    background: var(--color-surface);
  }

  ul {
    display: grid;
    gap: var(--space-2);
  }

  .card .more {
    padding-left: var(--size-icon);
  }
</style>
