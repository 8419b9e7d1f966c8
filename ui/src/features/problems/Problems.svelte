<!-- @component The node's list of problems, the worst first, each with its remedies as buttons. -->
<script lang="ts">
  import Info from "@lucide/svelte/icons/info";
  import OctagonAlert from "@lucide/svelte/icons/octagon-alert";
  import TriangleAlert from "@lucide/svelte/icons/triangle-alert";

  import Button from "$design/Button.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Confirm from "$design/Confirm.svelte";
  import type { ProblemView, Remedy, RemedyAction } from "$lib/ipc/bindings";
  import { count } from "$lib/format/number";
  import { firstProblems, isNotice, remedyLabel } from "$lib/format/problem";
  import { formatDateTime, formatMinute } from "$lib/format/time";

  type Props = {
    problems: readonly ProblemView[];
    now: number;
    /** Reason why this node may change nothing. */
    reason: string | null;
    onremedy: (label: string, action: RemedyAction) => unknown;
  };
  const { problems, now, reason, onremedy }: Props = $props();

  const MARKS = {
    critical: { Icon: OctagonAlert, label: "Critical" },
    warning: { Icon: TriangleAlert, label: "Warning" },
    notice: { Icon: Info, label: "Notice" },
  } as const satisfies Record<ProblemView["severity"], object>;

  let isUnfolded = $state(false);

  const first = $derived(firstProblems(problems));
  const foldedCount = $derived(problems.length - first.length);
</script>

{#snippet button(remedy: Remedy, look: "plain" | "primary")}
  {@const { action, line, warning } = remedy}
  {@const label = remedyLabel(remedy, now)}
  {#if action === null}
    <CommandLine {line} open />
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
      {look}
      reason={action.command === "open" ? null : reason}
      onclick={() => onremedy(remedy.label, action)}>{label}</Button
    >
  {/if}
{/snippet}

<ul>
  {#each isUnfolded ? problems : first as problem (JSON.stringify([problem.subject, problem.text]))}
    {@const { Icon, label } = MARKS[problem.severity]}
    <li>
      <span class={["mark", problem.severity]} role="img" aria-label={label}>
        <Icon aria-hidden="true" />
      </span>
      <p>
        <strong class={isNotice(problem) ? "aside" : "what"}>{problem.text}</strong>
        {#if problem.detail !== ""}<span class="quiet">{problem.detail.replaceAll("`", "")}</span
          >{/if}
      </p>
      <div class="remedies">
        {#if problem.since !== null}
          <time class="quiet number" title={formatDateTime(problem.since)}
            >since {formatMinute(problem.since, now)}</time
          >
        {/if}
        <!-- Of several remedies, the first shows the cause, and the last mends it. -->
        {#each problem.remedies as remedy, i (remedy.line)}
          {@render button(remedy, i > 0 && i === problem.remedies.length - 1 ? "primary" : "plain")}
        {/each}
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
      {isUnfolded ? "Show fewer" : `Show ${count(foldedCount)} more`}
    </Button>
  </div>
{/if}

<style>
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

  .more {
    padding-left: var(--size-icon);
  }

  @media (width < 640px) {
    strong {
      display: block;
    }
  }
</style>
