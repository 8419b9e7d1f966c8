<!-- @component Balancing strategy, with a preview of how another strategy would spread a burst. -->
<script lang="ts">
  import Bar from "$design/Bar.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Field from "$design/Field.svelte";
  import Table from "$design/Table.svelte";
  import { STUCK_LABELS } from "$lib/format/task";
  import { count } from "$lib/format/number";
  import { commandLineOf } from "$lib/format/shell";
  import type { BalancerView, PreviewView, StrategyKind } from "$lib/ipc/bindings";

  type Props = {
    balance: BalancerView;
    /** Reason why the strategy cannot be changed. */
    reason: string | null;
    preview: (
      queue: string,
      strategy: StrategyKind,
      burst: number,
    ) => Promise<{ ok: true; value: PreviewView[] } | { ok: false; text: string }>;
    onchoose: (queue: string | null, strategy: StrategyKind, label: string) => unknown;
  };
  const { balance, reason, preview, onchoose }: Props = $props();

  /** Number of tasks in the previewed burst. */
  const BURST = 100;

  let queue = $state<string | null>(null);
  let chosenStrategy = $state<StrategyKind | null>(null);
  let forecasts = $state.raw<PreviewView[]>([]);
  let fault = $state<string | null>(null);

  const shownQueue = $derived(queue ?? balance.queues[0]?.queue ?? null);
  const current = $derived(
    balance.queues.find((entry) => entry.queue === shownQueue)?.strategy ?? balance.strategy,
  );
  const candidate = $derived(chosenStrategy ?? current);
  const candidateDetails = $derived(
    balance.strategies.find(({ strategy }) => strategy === candidate),
  );
  const label = (kind: StrategyKind) =>
    balance.strategies.find(({ strategy }) => strategy === kind)?.label ?? kind;
  const maxTasks = $derived(
    Math.max(1, ...forecasts.flatMap(({ shares }) => shares.map((s) => s.tasks))),
  );

  /** Current loads, on which the forecast depends. */
  const loads = $derived(balance.agents.map((agent) => agent.in_flight).join());

  $effect(() => {
    void loads;
    if (shownQueue === null) return;
    let isLatest = true;
    void preview(shownQueue, candidate, BURST).then((result) => {
      if (!isLatest) return;
      fault = result.ok ? null : result.text;
      if (result.ok) {
        // The first forecast is for the current strategy. Further ones are kept only if they
        // differ.
        forecasts = result.value.filter(
          ({ strategy }, index) => index === 0 || strategy !== result.value[0]?.strategy,
        );
      }
    });
    return () => (isLatest = false);
  });
</script>

<div class="choice">
  {#if balance.queues.length > 1}
    <Field label="Queue">
      {#snippet children({ id })}
        <select
          {id}
          value={shownQueue}
          onchange={(event) => {
            queue = event.currentTarget.value;
          }}
        >
          {#each balance.queues as entry (entry.queue)}<option>{entry.queue}</option>{/each}
        </select>
      {/snippet}
    </Field>
  {/if}
  <Field label="Strategy">
    {#snippet children({ id })}
      <select
        {id}
        value={candidate}
        onchange={(event) => {
          const chosen = event.currentTarget.value;
          chosenStrategy =
            balance.strategies.find(({ strategy }) => strategy === chosen)?.strategy ?? null;
        }}
      >
        {#each balance.strategies as option (option.strategy)}
          <option value={option.strategy}>
            {option.label}{option.strategy === current ? " (current)" : ""}
          </option>
        {/each}
      </select>
    {/snippet}
  </Field>
  <Confirm
    action="Change strategy"
    sentence="Uses “{label(candidate)}” for new tasks of {shownQueue ??
      'all queues'}. Running tasks stay where they are."
    reason={reason ?? (candidate === current ? "Already in use." : null)}
    line="{commandLineOf('balancer.set', candidate)}{shownQueue === null
      ? ''
      : ` --queue ${shownQueue}`}"
    onconfirm={() => {
      onchoose(shownQueue, candidate, label(candidate));
    }}
  >
    Switch
  </Confirm>
</div>
<p class="quiet">{candidateDetails?.description}</p>
{#if fault !== null}
  <p role="alert">{fault}</p>
{:else if shownQueue !== null && forecasts.length > 0}
  <p class="quiet">
    Forecast: {BURST} tasks of {shownQueue} at the current load
  </p>
  <Table dense label="Forecast for {BURST} tasks">
    <thead>
      <tr>
        <th scope="col">Agent</th>
        {#each forecasts as forecast, index (index)}
          <th scope="col">{label(forecast.strategy)}{index === 0 ? " (current)" : ""}</th>
        {/each}
      </tr>
    </thead>
    <tbody>
      {#each forecasts[0]?.shares ?? [] as share, row (share.agent)}
        <tr>
          <th scope="row">{share.agent}</th>
          {#each forecasts as forecast, index (index)}
            {const taskCount = $derived(forecast.shares[row]?.tasks ?? 0)}
            <td>
              <span class="bar">
                <Bar share={(100 * taskCount) / maxTasks} tone={index === 0 ? "active" : "quiet"} />
                <span class="number">{count(taskCount)}</span>
              </span>
            </td>
          {/each}
        </tr>
      {/each}
    </tbody>
  </Table>
  {#each forecasts as forecast, index (index)}
    {#if forecast.unassigned > 0 && forecast.stuck !== undefined && index === 0}
      <p class="quiet">
        {count(forecast.unassigned)} would stay queued. {STUCK_LABELS[forecast.stuck]}
      </p>
    {/if}
  {/each}
{/if}

<style>
  .choice {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2) var(--space-4);
    align-items: end;
  }

  .bar {
    display: grid;
    grid-template-columns: minmax(0, 5fr) minmax(var(--space-6), 1fr);
    gap: var(--space-2);
    align-items: center;
  }

  .bar .number {
    text-align: right;
  }

  p {
    margin: var(--space-2) 0;
    font-size: var(--text-small);
  }
</style>
