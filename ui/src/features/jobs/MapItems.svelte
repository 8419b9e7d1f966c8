<!-- @component Jobs of a map, the failed ones first; of a single job, the output. -->
<script lang="ts">
  import { asSentence } from "$lib/format/map";
  import { count } from "$lib/format/number";
  import { TASK_STATUSES } from "$lib/format/task";
  import type { MapItemView, MapView } from "$lib/ipc/bindings";
  import { POLL_MS } from "$lib/state/maps.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { type Result, tryCommand } from "$lib/state/commands";
  import { repeat } from "$lib/state/repeat";

  import JobOutput from "./JobOutput.svelte";
  import Outcomes from "./Outcomes.svelte";

  type Props = { map: MapView };
  const { map }: Props = $props();

  /** Mark of a job that has ended, and whose results are on their way to the folder. */
  const SAVING = { tone: "moving", label: "Saving results" } as const;

  /** Rows that fit into the list before it scrolls. */
  const VISIBLE_ROWS = 17;

  let items = $state.raw<Result<MapItemView[]>>();
  const id = $derived(map.id);
  const outcomes = $derived(
    (items?.ok ? items.value : []).map(({ label, state, job, node, note }, index) => ({
      key: job === null ? `${index} ${label}` : String(job),
      label,
      mark: state === "running" && note !== null ? SAVING : TASK_STATUSES[state],
      detail: node === null ? undefined : `on ${cluster.nodeName(node)}`,
      note:
        note === null || state === "running" ? null : state === "done" ? note : asSentence(note),
      job: node === null ? null : job,
    })),
  );

  $effect(() => {
    const args = { map: id };
    return repeat(
      POLL_MS,
      () => tryCommand("map.items", args),
      (result) => (items = result),
    );
  });
</script>

{#if items === undefined}
  <p class="quiet" role="status">Loading…</p>
{:else if !items.ok}
  <p role="alert">{items.text}</p>
{:else if map.kind === "map"}
  <Outcomes
    label="Jobs of {map.name}"
    {outcomes}
    first={outcomes.find(({ mark }) => mark.tone === "bad")?.key}
  />
  {#if outcomes.length < map.total}
    <p class="quiet">And {count(map.total - outcomes.length)} more.</p>
  {:else if outcomes.length > VISIBLE_ROWS}
    <p class="quiet">The list has {count(outcomes.length)} files. Scroll in it to see all.</p>
  {/if}
{:else}
  {#each outcomes as { key, mark, detail, note, job } (key)}
    {#if detail !== undefined || note !== null}
      <p>{detail === undefined ? "" : `${mark.label} ${detail}.`} {note}</p>
    {/if}
    {#if job !== null}<JobOutput {job} label={map.name} isLive={mark.tone === "active"} />{/if}
  {/each}
{/if}
