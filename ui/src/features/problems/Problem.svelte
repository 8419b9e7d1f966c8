<!-- @component One problem with its guide, its remedies as buttons, and its consequences folded inside. -->
<script lang="ts">
  import Info from "@lucide/svelte/icons/info";
  import OctagonAlert from "@lucide/svelte/icons/octagon-alert";
  import TriangleAlert from "@lucide/svelte/icons/triangle-alert";

  import Button from "$design/Button.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Confirm from "$design/Confirm.svelte";
  import type { ProblemView, Remedy } from "$lib/ipc/bindings";
  import { pluralize } from "$lib/format/number";
  import { isNotice, nextSentence, remedyLabel } from "$lib/format/problem";
  import { formatDateTime, formatMinute } from "$lib/format/time";
  import { adminReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { applyRemedy } from "$lib/state/commands";
  import { guideHref, PROBLEM_GUIDES } from "$lib/state/guides";
  import { dismissProblem, restoreProblem } from "$lib/state/problems.svelte";
  import { route } from "$lib/state/route.svelte";

  type Props = { problem: ProblemView };
  const { problem }: Props = $props();

  const MARKS = {
    critical: { Icon: OctagonAlert, label: "Critical" },
    warning: { Icon: TriangleAlert, label: "Warning" },
    notice: { Icon: Info, label: "Notice" },
  } as const satisfies Record<ProblemView["severity"], object>;

  let isUnfolded = $state(false);

  const reason = $derived(adminReason());
  const consequences = $derived(problem.consequences ?? []);

  /** Returns `false` for a remedy that opens the shown agent or tab, or repeats its button Restart. */
  function isNewHere({ action }: Remedy): boolean {
    const shown = route().id ?? "";
    const here = [`#/agents/${shown}`, `#/agents/${shown}?tab=${route().query["tab"] ?? ""}`];
    if (action?.command === "open") return !here.includes(action.arguments.place);
    return action?.command !== "agent.restart" || action.arguments.name !== shown;
  }
</script>

{#snippet button(remedy: Remedy, look: "plain" | "primary")}
  {const { action, line, warning } = $derived(remedy)}
  {const label = $derived(remedyLabel(remedy, now()))}
  {#if action === null}
    <CommandLine {line} open />
  {:else if warning !== null}
    <Confirm
      action={remedy.label}
      sentence={warning}
      keep="Not now"
      {reason}
      {line}
      onconfirm={() => applyRemedy(remedy.label, action)}
    >
      {label}
    </Confirm>
  {:else}
    <Button
      small
      {look}
      reason={action.command === "open" ? null : reason}
      onclick={() => applyRemedy(remedy.label, action)}
    >
      {label}
    </Button>
  {/if}
{/snippet}

{#snippet dismissal({ rule, subject, dismissed }: ProblemView)}
  {#if rule !== null}
    {#if dismissed}
      <Button small look="ghost" {reason} onclick={() => restoreProblem({ rule, subject })}>
        Show again
      </Button>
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

{#snippet row(shown: ProblemView)}
  {const { Icon, label: severity } = $derived(MARKS[shown.severity])}
  {const remedies = $derived(shown.remedies.filter(isNewHere))}
  <span class={["mark", shown.severity]} role="img" aria-label={severity}>
    <Icon aria-hidden="true" />
  </span>
  <p>
    <strong class={isNotice(shown) ? "aside" : "what"}>{shown.text}</strong>
    {#if shown.detail !== ""}<span class="quiet detail">
        {shown.detail.replaceAll("`", "")}
      </span>{/if}
    <a href={guideHref(PROBLEM_GUIDES[shown.kind])} aria-haspopup="dialog">Guide</a>
    {#if shown.next}<span class="next">{nextSentence(shown.next, now())}</span>{/if}
  </p>
  <div class="remedies">
    {#if shown.since !== null}
      <time class="quiet number" title={formatDateTime(shown.since)}>
        since {formatMinute(shown.since, now())}
      </time>
    {/if}
    <!-- Of several remedies, the first shows the cause, and the last mends it. -->
    {#each remedies as remedy, i (remedy.line)}
      {@render button(remedy, i > 0 && i === remedies.length - 1 ? "primary" : "plain")}
    {/each}
    {#if shown === problem}
      {#if consequences.length > 0}
        <Button small aria-expanded={isUnfolded} onclick={() => (isUnfolded = !isUnfolded)}>
          {isUnfolded ? "Hide" : "Show"}
          {pluralize(consequences.length, "detail")}
        </Button>
      {/if}
      {@render dismissal(problem)}
    {/if}
  </div>
{/snippet}

<li class={{ folded: consequences.length > 0 && !isUnfolded }}>
  {@render row(problem)}
  {#if isUnfolded && consequences.length > 0}
    <ul aria-label="Details">
      {#each consequences as consequence (JSON.stringify([consequence.subject, consequence.text]))}
        <li>{@render row(consequence)}</li>
      {/each}
    </ul>
  {/if}
</li>

<style>
  ul {
    display: grid;
    flex-basis: 100%;
    gap: var(--space-2);
    min-width: 0;
    margin-left: var(--space-2);
    padding-left: var(--space-3);
    border-left: var(--border-thin) solid var(--color-line);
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

  a {
    text-decoration: underline;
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

  .next {
    display: block;
  }

  @media (width < 640px) {
    strong {
      display: block;
    }

    /* The buttons then fit into one row. */
    .folded time {
      display: none;
    }

    .folded .detail {
      display: -webkit-box;
      overflow: hidden;
      -webkit-box-orient: vertical;
      -webkit-line-clamp: 4;
      line-clamp: 4;
    }
  }
</style>
