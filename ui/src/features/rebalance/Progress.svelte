<!--
  @component
  Progress of the planned moves, with pause, resume and end while moves are pending.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Meter from "$design/Meter.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { count, pluralize } from "$lib/format/number";
  import { dueTimes, isOpen, PLAN_STATUSES, planStatus, rateLabel, tally } from "$lib/format/plan";
  import { commandLineOf } from "$lib/format/shell";
  import { ago, countdown, formatDateTime } from "$lib/format/time";
  import type { PlanView, RebalanceStep } from "$lib/ipc/bindings";

  import Moves from "./Moves.svelte";

  type Props = {
    plan: PlanView;
    now: number;
    /** Reason why the plan cannot be paused, resumed or ended. */
    reason: string | null;
    nodeName: (id: string) => string;
    onsteer: (step: RebalanceStep) => unknown;
  };
  const { plan, now, reason, nodeName, onsteer }: Props = $props();

  const status = $derived(planStatus(plan));
  const open = $derived(isOpen(plan));
  const counts = $derived(tally(plan));
  const due = $derived(dueTimes(plan, now));
  const remainingMoves = $derived(counts.waiting + counts.moving);
  /** Captions with the number of moves in progress, failed, skipped, or never started. */
  const countCaptions = $derived(
    [
      counts.moving > 0 ? `${count(counts.moving)} moving` : "",
      counts.failed > 0 ? `${count(counts.failed)} failed` : "",
      counts.superseded > 0 ? `${count(counts.superseded)} skipped` : "",
      !open && counts.waiting > 0 ? `${count(counts.waiting)} not started` : "",
    ].filter((caption) => caption !== ""),
  );
</script>

<div class="state">
  <span role="status"><StatusMark {...PLAN_STATUSES[status]} /></span>
  <Meter
    share={counts.done / counts.all}
    text="{count(counts.done)} of {count(counts.all)} moved"
    label="Agents moved"
  />
</div>
{#if countCaptions.length > 0}<p class="rest">{countCaptions.join(", ")}</p>{/if}
<p class="quiet when">
  {#if status === "running"}
    Rate: {rateLabel(plan.interval_ms)}.
    {#if due}
      Next in <span class="number">{countdown(due.next, now)}</span>, last in
      <span class="number">{countdown(due.last, now)}</span>.
    {:else}
      {pluralize(remainingMoves, "agent")} left; a computer moves up to 4 at a time.
    {/if}
  {:else if status === "paused"}
    No new moves until resumed. Current moves finish.
  {:else}
    <span title={formatDateTime(plan.started)}>
      Started {ago(plan.started, now)}, {rateLabel(plan.interval_ms)}.
    </span>
  {/if}
</p>
{#if open}
  <div class="actions">
    {#if status === "paused"}
      <Button small look="primary" {reason} onclick={() => onsteer("resume")}>Resume</Button>
    {:else}
      <Button small {reason} onclick={() => onsteer("pause")}>Pause</Button>
    {/if}
    <Confirm
      action="End rebalance"
      sentence="{pluralize(remainingMoves, 'agent stays', 'agents stay')} where {remainingMoves ===
      1
        ? 'it is'
        : 'they are'}. Moved agents do not return."
      {reason}
      line={commandLineOf("rebalance.abort")}
      onconfirm={() => onsteer("abort")}
    >
      End…
    </Confirm>
  </div>
  {#if reason}<p class="quiet reason">{reason}</p>{/if}
{/if}
{#if counts.superseded > 0}
  <p class="quiet reason">
    Skipped: the agent was moved or stopped meanwhile, or its computer is unreachable.
  </p>
{/if}
<details open={open || counts.failed > 0}>
  <summary>{pluralize(counts.all, "move")}</summary>
  <Moves label="Planned moves" moves={plan.moves} over={status === "ended"} {nodeName} />
</details>

<style>
  .state {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-4);
  }

  .when {
    min-height: var(--line-body);
    margin-top: var(--space-1);
  }

  .actions {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
    margin-top: var(--space-2);
  }

  .reason {
    margin-top: var(--space-1);
    font-size: var(--text-small);
  }

  summary {
    width: fit-content;
    margin-top: var(--space-3);
    color: var(--color-text-soft);
    cursor: pointer;
  }
</style>
