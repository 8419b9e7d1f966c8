<!-- @component Availability of an agent: percentages, strip and outages. It holds the time range of the page. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import Segments from "$design/Segments.svelte";
  import { describeTotals, formatUptime, recordedPeriods, STATES } from "$lib/format/availability";
  import { formatMinute } from "$lib/format/time";
  import type { AvailabilityTotals } from "$lib/ipc/bindings";
  import {
    AGENT_RANGES,
    type AgentRange,
    rangeForAge,
    readAvailability,
  } from "$lib/state/availability.svelte";
  import { repeat } from "$lib/state/repeat";

  import Outages from "./Outages.svelte";
  import type { AgentGroup } from "./rows";
  import UptimeStrip from "./UptimeStrip.svelte";

  type Props = { group: AgentGroup; range: AgentRange; onrange: (range: AgentRange) => void };
  const { group, range, onrange }: Props = $props();

  /** Polling interval, short enough to watch an outage end. */
  const POLL_MS = 5_000;
  const NO_TIME = { up_ms: 0, down_ms: 0, stopped_ms: 0, unknown_ms: 0 };

  let result = $state.raw<Awaited<ReturnType<typeof readAvailability>>>();
  let isRangeChosen = false;

  /** Derived by value, so that a new figure does not restart the polling. */
  const name = $derived(group.id);
  const report = $derived(result?.ok ? result.value : undefined);
  const agent = $derived(report?.agents[0]);
  const probes = $derived([...new Set(group.agents.flatMap((copy) => copy.probes ?? []))]);
  const shownStates = $derived(
    STATES.filter((state) => agent?.strip.some((cell) => cell[`${state}_ms`] > 0)),
  );

  $effect(() => {
    const [agentName, { spanS }] = [name, range];
    return repeat(
      POLL_MS,
      () => readAvailability(agentName, spanS),
      (response) => {
        result = response;
        if (isRangeChosen || !response.ok) return;

        const { to, agents } = response.value;
        choose(rangeForAge(to - (agents[0]?.since ?? to)));
      },
    );
  });

  function choose(next: AgentRange = range) {
    isRangeChosen = true;
    onrange(next);
  }

  function cellHint(cell: AvailabilityTotals, index: number): string {
    if (report === undefined || agent === undefined) return "";

    const start = report.from + ((report.to - report.from) * index) / agent.strip.length;
    return `From ${formatMinute(start, report.to)}: ${describeTotals(cell).join(", ")}`;
  }
</script>

<Section title="Uptime" card>
  {#snippet tools()}
    <Segments
      label="Time range"
      options={AGENT_RANGES}
      value={range.value}
      onchange={(value) => choose(AGENT_RANGES.find((option) => option.value === value))}
    />
  {/snippet}
  {#if probes.length > 0}
    <ul class="probes" aria-label="Probes">
      {#each probes as line (line)}<li>{line}</li>{/each}
    </ul>
  {/if}
  {#if report && agent}
    <dl>
      {#each recordedPeriods(agent.since ?? report.to, report.to) as { key, label } (key)}
        <div>
          <dt class="quiet">{label}</dt>
          <dd class="share">{formatUptime(agent[key])}</dd>
          <dd class="times quiet">
            {#each describeTotals(agent[key]) as part (part)}<span>{part}</span>{/each}
          </dd>
        </div>
      {/each}
    </dl>
    <UptimeStrip cells={agent.strip} hint={cellHint} />
    <p class="axis quiet" aria-hidden="true">
      <span>{formatMinute(report.from, report.to)}</span>
      <span class="legend">
        {#each shownStates.toReversed() as state (state)}
          <span class="key">
            <UptimeStrip small cells={[{ ...NO_TIME, [`${state}_ms`]: 1 }]} />{state}
          </span>
        {/each}
      </span>
      <span>now</span>
    </p>
    {#if agent.outages.length > 0}
      <Outages outages={agent.outages} total={agent.outage_count} now={report.to} />
    {/if}
    <p class="note quiet">
      {#if agent.outages.length === 0}No outage was seen in this time range.{:else}An outage can be
        shorter than a failover, if a standby copy answered in the meantime.{/if}
      {#if agent.month.unknown_ms > 0}
        Time when no computer could check the agent is unknown, and doesn't count as up or down.
      {/if}
      {#if group.agents[0].replica_of !== null}{agent.name} is up while any of its copies is.{/if}
    </p>
  {:else}
    <p class="quiet">{result?.ok === false ? result.text : "Loading…"}</p>
  {/if}
</Section>

<style>
  .probes {
    margin: 0 0 var(--space-3);
    padding: 0;
    list-style: none;
    overflow-wrap: anywhere;
  }

  dl {
    display: grid;
    grid-template-columns: repeat(3, minmax(0, 1fr));
    gap: var(--space-3);
    margin-bottom: var(--space-3);
  }

  dt,
  .times,
  .axis,
  .note {
    font-size: var(--text-small);
  }

  .share {
    margin: var(--space-1) 0;
    font-size: var(--text-vital);
    font-variant-numeric: tabular-nums;
    font-weight: var(--weight-strong);
    white-space: nowrap;
  }

  .times,
  .legend {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--space-3);
  }

  .axis {
    display: flex;
    justify-content: space-between;
    gap: var(--space-3);
    margin: var(--space-1) 0 var(--space-3);
    white-space: nowrap;
  }

  .key {
    display: grid;
    grid-template-columns: var(--space-2) auto;
    align-items: center;
    gap: var(--space-1);
  }
</style>
