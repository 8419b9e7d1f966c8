<!-- @component Computers side by side over time, and what kept each busy. A part of the page Load. -->
<script lang="ts">
  import Help from "$design/Help.svelte";
  import Section from "$design/Section.svelte";
  import Segments from "$design/Segments.svelte";
  import ComputerColumn from "$features/load/ComputerColumn.svelte";
  import HeatMap from "$features/load/HeatMap.svelte";
  import LoadTable from "$features/load/LoadTable.svelte";
  import PeriodPicker from "$features/load/PeriodPicker.svelte";
  import { byLoad, heatOf, peakCpu } from "$features/load/summary";
  import { appearance } from "$lib/state/appearance.svelte";
  import { type ComputerLoad, LoadHistory, StepLoad } from "$lib/state/load.svelte";
  import { type Interval, limited, type Period, periodOf, queryOf } from "$lib/state/period";
  import { route, setQuery } from "$lib/state/route.svelte";

  import Moment from "./Moment.svelte";

  /** Number of computers that fit one row of a wide window. More get a heat map as an overview. */
  const ROW_LENGTH = 4;
  const MAX_COLUMNS = 2 * ROW_LENGTH;
  const VIEWS = [
    { value: "chart", label: "Charts" },
    { value: "table", label: "Table" },
  ] as const;

  const history = new LoadHistory();
  const momentLoad = new StepLoad();

  const query = $derived(route().query);
  /** Each parameter is derived alone, so that other changes of the address load nothing. */
  const range = $derived(query["range"] ?? "");
  const from = $derived(query["from"] ?? "");
  const to = $derived(query["to"] ?? "");
  const period = $derived(periodOf({ range, from, to }));
  const showsTable = $derived(query["view"] === "table");
  const chosen = $derived(query["node"] ?? null);
  /** Time that the user selected in a chart; null for the present. */
  const moment = $derived(Number(query["at"] ?? 0) || null);

  const view = $derived(history.view);
  const computers = $derived(view?.computers ?? []);
  const ranked = $derived(byLoad(computers.filter(({ series }) => series.length > 0)));
  const columns = $derived.by(() => {
    const isChosen = ({ node }: { node: string }) => node === chosen;
    const preferred = [...ranked.filter(isChosen), ...ranked.filter((other) => !isChosen(other))];
    const shown = preferred.slice(0, MAX_COLUMNS);
    return computers.filter((computer) => shown.includes(computer));
  });
  const absences = $derived(
    [
      { answered: false, text: "Offline, with no history of this time range" },
      { answered: true, text: "Nothing measured in this time range" },
    ].flatMap(({ answered, text }) => {
      const absent = computers.filter(
        (other) => other.answered === answered && other.series.length === 0,
      );
      return absent.length === 0 ? [] : [`${text}: ${absent.map(({ name }) => name).join(", ")}.`];
    }),
  );

  const stepS = $derived(view?.step_s);
  const highestPeak = $derived(Math.max(...ranked.map(peakCpu)));

  function badgeOf(computer: ComputerLoad): string | null {
    const [busiest, second] = ranked;
    if (busiest === undefined || second === undefined) return null;
    if (computer === busiest) return "Busiest";
    return peakCpu(computer) === highestPeak && highestPeak > peakCpu(busiest)
      ? "Highest peak"
      : null;
  }

  $effect(() => history.follow(period, null));
  $effect(() =>
    moment === null || stepS === undefined ? undefined : momentLoad.read(moment, stepS, null),
  );

  const choosePeriod = (next: Period) => setQuery({ ...queryOf(next), at: null });
  const onzoom = (interval: Interval) =>
    choosePeriod({ ...period, zoom: limited(interval, Date.now()) });
  const onpick = (time: number) => setQuery({ at: String(time) });
</script>

<div class="tools">
  <PeriodPicker {period} {view} onchange={choosePeriod} />
  <div class="view">
    <Help about="the charts">
      <p>Drag across a chart to zoom in. Click a chart to see what happened at that time.</p>
      <p>
        The line shows the average, and the pale area above it shows the highest value. A gap means
        that the computer was off or asleep.
      </p>
      <p>The busiest computer has the highest CPU load, summed over the whole range.</p>
      <p>
        Agents and containers have charts on their own scale, where 100 % is still the whole
        computer. Click a colour in the table to chart one of them alone.
      </p>
    </Help>
    <Segments
      label="View"
      options={VIEWS}
      value={showsTable ? "table" : "chart"}
      onchange={(value) => setQuery({ view: value === "table" ? value : null })}
    />
  </div>
</div>

{#if history.fault !== null}<p role="alert">{history.fault}</p>{/if}
{#if view === undefined}
  {#if history.fault === null}<p class="quiet" role="status">Loading…</p>{/if}
{:else if showsTable}
  <Section title="Averages and totals" card><LoadTable {computers} /></Section>
{:else}
  {#if computers.length > ROW_LENGTH}
    <Section title="CPU of all computers" card>
      <div class="room">
        <HeatMap
          heat={heatOf(view)}
          theme={JSON.stringify(appearance())}
          {chosen}
          {moment}
          onchoose={(node, at) => setQuery({ node, at: at === null ? null : String(at) })}
        />
      </div>
    </Section>
  {/if}
  {#if moment !== null}
    <Moment
      at={moment}
      computers={momentLoad.computers}
      stepMs={view.step_s * 1_000}
      onclose={() => setQuery({ at: null })}
    />
  {/if}
  {#each absences as absence (absence)}<p class="quiet">{absence}</p>{/each}
  {#if ranked.length > columns.length}
    <p class="quiet">
      Charts of the busiest {columns.length} of {ranked.length} computers. Choose a name above to see
      another.
    </p>
  {/if}
  <div class="columns" aria-busy={history.isLoading}>
    {#each columns as computer (computer.node)}
      <ComputerColumn
        {computer}
        {view}
        badge={badgeOf(computer)}
        {moment}
        momentLoad={momentLoad.get(computer.node)}
        {onzoom}
        {onpick}
      />
    {/each}
  </div>
{/if}

<style>
  .tools,
  .view {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-2);
  }

  /* Rows of a large cluster scroll. */
  .room {
    max-height: var(--size-tall);
    overflow: hidden auto;
  }

  .columns {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, var(--size-column)), 1fr));
    gap: var(--space-3);
  }

  .columns[aria-busy="true"] :global(canvas) {
    opacity: 0.4;
  }
</style>
