<!-- @component The node's list of problems, the worst first, each with its remedies as buttons. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Confirm from "$design/Confirm.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { ProblemKind, ProblemView, Remedy, RemedyAction } from "$lib/ipc/bindings";
  import { count } from "$lib/format/number";
  import { foldProblems, isNotice, remedyLabel } from "$lib/format/problem";
  import { formatDateTime, formatTime } from "$lib/format/time";

  type Props = {
    problems: readonly ProblemView[];
    now: number;
    /** Reason why this node may change nothing. */
    reason: string | null;
    onremedy: (label: string, action: RemedyAction) => unknown;
  };
  const { problems, now, reason, onremedy }: Props = $props();

  const MARKS = {
    critical: { tone: "bad", label: "Critical" },
    warning: { tone: "warn", label: "Warning" },
    notice: { tone: "idle", label: "Notice" },
  } as const satisfies Record<ProblemView["severity"], object>;

  let unfoldedKinds = $state.raw<ProblemKind[]>([]);
</script>

{#snippet button(remedy: Remedy)}
  {@const { action, line, warning } = remedy}
  {@const label = remedyLabel(remedy, now)}
  {#if action === null}
    <CommandLine {line} />
  {:else if warning !== null}
    <Confirm
      action={remedy.label}
      sentence={warning}
      keep="Not now"
      {reason}
      {line}
      onconfirm={() => onremedy(remedy.label, action)}>{label}</Confirm
    >
  {:else}
    <Button
      small
      reason={action.command === "open" ? null : reason}
      onclick={() => onremedy(remedy.label, action)}>{label}</Button
    >
  {/if}
{/snippet}

<ul>
  {#each foldProblems(problems, unfoldedKinds) as { key, kind, shown, more } (key)}
    {#each shown as problem (JSON.stringify([problem.subject, problem.text]))}
      <li>
        <span class="mark"><StatusMark {...MARKS[problem.severity]} bare /></span>
        <p>
          <strong class={isNotice(problem) ? "notice" : "what"}>{problem.text}</strong>
          {#if problem.since !== null}
            <time class="quiet" title={formatDateTime(problem.since)}
              >since {formatTime(problem.since, now)}</time
            >
          {/if}
          {#if problem.detail !== ""}<span class="quiet detail">{problem.detail}</span>{/if}
        </p>
        {#each problem.remedies as remedy (remedy.line)}{@render button(remedy)}{/each}
      </li>
    {/each}
    {#if more > 0}
      <li>
        <Button small onclick={() => (unfoldedKinds = [...unfoldedKinds, kind])}>
          Show {count(more)} more like these
        </Button>
      </li>
    {/if}
  {/each}
</ul>

<style>
  ul {
    display: grid;
    gap: var(--space-2);
  }

  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-2);
    min-height: var(--size-control-small);
  }

  .mark {
    display: inline-flex;
  }

  p {
    flex: 1 1 var(--size-card);
    min-width: 0;
    overflow-wrap: anywhere;
  }

  .what {
    margin-right: var(--space-1);
    font-weight: var(--weight-medium);
  }

  .notice {
    margin-right: var(--space-1);
    font-weight: inherit;
  }

  .quiet {
    font-size: var(--text-small);
  }

  time {
    white-space: nowrap;
  }

  /* A label that names a computer and a time can be wider than a phone. */
  li :global(button.small) {
    height: auto;
    min-height: var(--size-control-small);
    max-width: 100%;
    white-space: normal;
  }

  .detail {
    display: block;
  }
</style>
