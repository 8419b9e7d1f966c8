<!-- @component The node's list of problems, the worst first, each with its remedies as buttons. -->
<script lang="ts">
  import Info from "@lucide/svelte/icons/info";
  import OctagonAlert from "@lucide/svelte/icons/octagon-alert";
  import TriangleAlert from "@lucide/svelte/icons/triangle-alert";

  import Button from "$design/Button.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Confirm from "$design/Confirm.svelte";
  import type { ProblemView, Remedy } from "$lib/ipc/bindings";
  import { count } from "$lib/format/number";
  import { firstProblems, isNotice, remedyLabel } from "$lib/format/problem";
  import { formatDateTime, formatMinute } from "$lib/format/time";
  import { operatorReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { applyRemedy } from "$lib/state/commands";
  import { dismissProblem, restoreProblem } from "$lib/state/problems.svelte";
  import { route } from "$lib/state/route.svelte";

  type Props = { label: string; problems: readonly ProblemView[] };
  const { label, problems }: Props = $props();

  const MARKS = {
    critical: { Icon: OctagonAlert, label: "Critical" },
    warning: { Icon: TriangleAlert, label: "Warning" },
    notice: { Icon: Info, label: "Notice" },
  } as const satisfies Record<ProblemView["severity"], object>;

  let isUnfolded = $state(false);

  const reason = $derived(operatorReason());
  const open = $derived(problems.filter(({ dismissed }) => !dismissed));
  const first = $derived(firstProblems(open));
  const foldedCount = $derived(problems.length - first.length);
  const foldedWord = $derived(first.length < open.length ? "more" : "dismissed");

  /** Returns `false` for a remedy that opens the shown agent, or repeats its button Restart. */
  function isNewHere({ action }: Remedy): boolean {
    const shown = route().id ?? "";
    if (action?.command === "open") return action.arguments.place !== `#/agents/${shown}`;
    return action?.command !== "agent.restart" || action.arguments.name !== shown;
  }
</script>

{#snippet button(remedy: Remedy, look: "plain" | "primary")}
  {@const { action, line, warning } = remedy}
  {@const label = remedyLabel(remedy, now())}
  {#if action === null}
    <CommandLine {line} open />
  {:else if warning !== null}
    <Confirm
      action={remedy.label}
      sentence={warning}
      keep="Not now"
      {reason}
      {line}
      onconfirm={() => applyRemedy(remedy.label, action)}>{label}</Confirm
    >
  {:else}
    <Button
      small
      {look}
      reason={action.command === "open" ? null : reason}
      onclick={() => applyRemedy(remedy.label, action)}>{label}</Button
    >
  {/if}
{/snippet}

{#snippet dismissal({ rule, subject, dismissed }: ProblemView)}
  {#if rule !== null}
    {#if dismissed}
      <Button small look="ghost" {reason} onclick={() => restoreProblem({ rule, subject })}
        >Show again</Button
      >
    {/if}
    <Button
      small
      look="ghost"
      {reason}
      onclick={() => dismissProblem({ rule, subject }, dismissed)}
    >
      {dismissed ? "Always dismiss" : "Dismiss"}
    </Button>
  {/if}
{/snippet}

{#if problems.length > 0}
  <section class={{ card: isUnfolded || open.length > 0 }} aria-label={label}>
    <ul>
      {#each isUnfolded ? problems : first as problem (JSON.stringify( [problem.subject, problem.text] ))}
        {@const { Icon, label: severity } = MARKS[problem.severity]}
        {@const remedies = problem.remedies.filter(isNewHere)}
        <li>
          <span class={["mark", problem.severity]} role="img" aria-label={severity}>
            <Icon aria-hidden="true" />
          </span>
          <p>
            <strong class={isNotice(problem) ? "aside" : "what"}>{problem.text}</strong>
            {#if problem.detail !== ""}<span class="quiet"
                >{problem.detail.replaceAll("`", "")}</span
              >{/if}
          </p>
          <div class="remedies">
            {#if problem.since !== null}
              <time class="quiet number" title={formatDateTime(problem.since)}
                >since {formatMinute(problem.since, now())}</time
              >
            {/if}
            <!-- Of several remedies, the first shows the cause, and the last mends it. -->
            {#each remedies as remedy, i (remedy.line)}
              {@render button(remedy, i > 0 && i === remedies.length - 1 ? "primary" : "plain")}
            {/each}
            {@render dismissal(problem)}
          </div>
        </li>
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

  li {
    display: flex;
    flex-wrap: wrap;
    align-items: start;
    gap: var(--space-1) var(--space-2);
  }

  .mark {
    display: inline-flex;
    align-items: center;
    height: var(--size-control-small);
    color: var(--color-text-quiet);
  }

  .mark :global(svg) {
    width: var(--size-icon);
    height: var(--size-icon);
  }

  .critical {
    color: var(--color-status-bad);
  }

  .warning {
    color: var(--color-status-warn);
  }

  p {
    flex: 1 1 var(--size-editor);
    min-width: 0;
    padding-block: calc((var(--size-control-small) - var(--line-body)) / 2);
    overflow-wrap: anywhere;
  }

  strong {
    margin-right: var(--space-1);
    font-weight: var(--weight-strong);
  }

  .aside {
    font-weight: var(--weight-medium);
  }

  .remedies {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: end;
    gap: var(--space-2);
    max-width: 100%;
    min-height: var(--size-control-small);
    margin-left: auto;
  }

  time {
    font-size: var(--text-small);
    white-space: nowrap;
  }

  /* A label that names a computer and a time can be wider than a phone. */
  .remedies :global(button.small) {
    height: auto;
    min-height: var(--size-control-small);
    max-width: 100%;
    white-space: normal;
  }

  .card .more {
    padding-left: var(--size-icon);
  }

  @media (width < 640px) {
    strong {
      display: block;
    }
  }
</style>
