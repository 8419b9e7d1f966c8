<!-- @component Balancing strategy, with a preview of how another strategy would spread a burst. -->
<script lang="ts">
  import Bar from "$design/Bar.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Field from "$design/Field.svelte";
  import Table from "$design/Table.svelte";
  import { STUCK_LABELS } from "$lib/format/task";
  import { count } from "$lib/format/number";
  import { lineOf } from "$lib/format/shell";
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

  const BURST = 100;

  let queue = $state<string | null>(null);
  let other = $state<StrategyKind | null>(null);
  let tried = $state.raw<PreviewView[]>([]);
  let fault = $state<string | null>(null);

  const shown = $derived(queue ?? balance.queues[0]?.queue ?? null);
  const current = $derived(
    balance.queues.find((one) => one.queue === shown)?.strategy ?? balance.strategy,
  );
  const candidate = $derived(other ?? current);
  const about = $derived(balance.strategies.find(({ strategy }) => strategy === candidate));
  const label = (kind: StrategyKind) =>
    balance.strategies.find(({ strategy }) => strategy === kind)?.label ?? kind;
  const most = $derived(Math.max(1, ...tried.flatMap(({ shares }) => shares.map((s) => s.tasks))));

  /** Current loads, on which the forecast depends. */
  const loads = $derived(balance.agents.map((agent) => agent.in_flight).join());

  $effect(() => {
    void loads;
    if (shown === null) return;
    let live = true;
    void preview(shown, candidate, BURST).then((result) => {
      if (!live) return;
      fault = result.ok ? null : result.text;
      if (result.ok) {
        tried = result.value.filter(
          ({ strategy }, place) => place === 0 || strategy !== result.value[0]?.strategy,
        );
      }
    });
    return () => (live = false);
  });
</script>

<div class="choice">
  {#if balance.queues.length > 1}
    <Field label="Queue">
      {#snippet children({ id })}
        <select
          {id}
          value={shown}
          onchange={(event) => {
            queue = event.currentTarget.value;
          }}
        >
          {#each balance.queues as one (one.queue)}<option>{one.queue}</option>{/each}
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
          other = balance.strategies.find(({ strategy }) => strategy === chosen)?.strategy ?? null;
        }}
      >
        {#each balance.strategies as one (one.strategy)}
          <option value={one.strategy}
            >{one.label}{one.strategy === current ? " (current)" : ""}</option
          >
        {/each}
      </select>
    {/snippet}
  </Field>
  <Confirm
    action="Change strategy"
    sentence="Uses “{label(candidate)}” for new tasks of {shown ??
      'all queues'}. Running tasks stay where they are."
    reason={reason ?? (candidate === current ? "Already in use." : null)}
    line="{lineOf('balancer.set', candidate)}{shown === null ? '' : ` --queue ${shown}`}"
    onconfirm={() => {
      onchoose(shown, candidate, label(candidate));
    }}>Switch</Confirm
  >
</div>
<p class="quiet">{about?.description}</p>
{#if fault !== null}
  <p role="alert">{fault}</p>
{:else if shown !== null && tried.length > 0}
  <p class="quiet">
    Forecast: {BURST} tasks of {shown} at the current load
  </p>
  <Table dense label="Forecast for {BURST} tasks">
    <thead>
      <tr>
        <th scope="col">Agent</th>
        {#each tried as one, place (place)}
          <th scope="col">{label(one.strategy)}{place === 0 ? " (current)" : ""}</th>
        {/each}
      </tr>
    </thead>
    <tbody>
      {#each tried[0]?.shares ?? [] as share, row (share.agent)}
        <tr>
          <th scope="row">{share.agent}</th>
          {#each tried as one, place (place)}
            {@const given = one.shares[row]?.tasks ?? 0}
            <td>
              <span class="bar">
                <Bar share={(100 * given) / most} tone={place === 0 ? "active" : "quiet"} />
                <span class="number">{count(given)}</span>
              </span>
            </td>
          {/each}
        </tr>
      {/each}
    </tbody>
  </Table>
  {#each tried as one, place (place)}
    {#if one.unassigned > 0 && one.stuck !== undefined && place === 0}
      <p class="quiet">{count(one.unassigned)} would stay queued. {STUCK_LABELS[one.stuck]}</p>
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
