<!-- @component Jobs of the cluster. A map is one row with its progress. -->
<script lang="ts">
  import Bar from "$design/Bar.svelte";
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Copy from "$design/Copy.svelte";
  import Section from "$design/Section.svelte";
  import { batchMark, describeProgress, isOpenBatch } from "$lib/format/batch";
  import { count, pluralize } from "$lib/format/number";
  import { commandLineOf } from "$lib/format/shell";
  import { ago } from "$lib/format/time";
  import type { BatchView } from "$lib/ipc/bindings";
  import { operatorReason } from "$lib/state/actions";
  import { batches } from "$lib/state/batches.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";

  import BatchItems from "./BatchItems.svelte";
  import { fromTemplate } from "./placeholders";
  import WorkRow from "./WorkRow.svelte";

  /** Number of rows that about fill a screen. */
  const FIRST_ROWS = 8;

  type Props = { onrun: () => void; onmap: () => void };
  const { onrun, onmap }: Props = $props();

  let showsAll = $state(false);
  const rows = $derived(batches.rows.filter(({ kind }) => kind === "job" || kind === "map"));
  const shown = $derived(showsAll ? rows : rows.slice(0, FIRST_ROWS));

  const computersOf = ({ running, kind }: BatchView) =>
    Object.entries(running)
      .map(
        ([node, jobs]) => `${kind === "map" ? count(jobs) : "Runs"} on ${cluster.nodeName(node)}`,
      )
      .join(", ");

  const summaryOf = (batch: BatchView) =>
    [
      batch.kind === "map" ? describeProgress(batch) : "",
      computersOf(batch),
      `started ${ago(batch.at, now())}`,
    ]
      .filter((part) => part !== "")
      .join(" · ");

  $effect(() => batches.start());
</script>

<Section title="Recent jobs" card>
  {#snippet tools()}
    <Button small reason={operatorReason()} onclick={onmap}>Job for many files</Button>
    <Button small look="primary" reason={operatorReason()} onclick={onrun}>Run a job</Button>
  {/snippet}
  {#if !batches.loaded}
    <p class="quiet" role="status">{batches.fault ?? "Loading…"}</p>
  {:else if rows.length === 0}
    <p class="quiet">
      No jobs yet. A job runs a command once, on the least busy computer. A job for many files
      spreads a folder over all computers, and brings the results back. Schedules and workflows list
      their own runs.
    </p>
  {/if}
  <ul>
    {#each shown as batch (batch.id)}
      {@const isOpen = batch.id === batches.selected}
      {@const isForeignMap = batch.kind === "map" && batch.results === undefined}
      <WorkRow
        name={batch.name}
        mark={batchMark(batch)}
        {isOpen}
        ontoggle={() => (batches.selected = isOpen ? null : batch.id)}
      >
        {#snippet actions()}
          {#if isOpenBatch(batch)}
            <Confirm
              action="Cancel {batch.name}"
              sentence={batch.kind === "map"
                ? "Running jobs end, and no others begin. The results so far are kept, and the window that started it can resume it."
                : "The command is ended."}
              keep="Keep job"
              reason={operatorReason()}
              line={commandLineOf("batch.cancel", batch.name)}
              onconfirm={() => batches.cancel(batch)}>Cancel…</Confirm
            >
          {:else if batch.can_resume}
            <Button small reason={operatorReason()} onclick={() => batches.resume(batch)}>
              {batch.kind === "map" ? "Resume" : "Run again"}
            </Button>
          {/if}
        {/snippet}
        <code class={{ clip: !isOpen }}
          >{isForeignMap ? "For example: " : ""}{fromTemplate(batch.command)}</code
        >
        {#if batch.kind === "map" && batch.succeeded < batch.total}
          <Bar
            share={(100 * batch.succeeded) / batch.total}
            tone={isOpenBatch(batch) ? "active" : "quiet"}
          />
        {/if}
        <p class="quiet">{summaryOf(batch)}</p>
        {#if batch.results !== undefined}
          <p>
            Results, on this computer: {batch.results}
            <Copy text={batch.results} what="the path of the results" />
          </p>
        {:else if isForeignMap && !batch.can_resume && !isOpenBatch(batch) && batch.succeeded < batch.total}
          <p>To run the rest, go to the computer that started it.</p>
        {/if}
        {#if batch.renamed > 0}
          <p>
            The results of {pluralize(batch.renamed, "job")} got other names, so that no file was replaced.
          </p>
        {/if}
        {#if isOpen}<BatchItems {batch} />{/if}
      </WorkRow>
    {/each}
  </ul>
  {#if shown.length < rows.length}
    <div>
      <Button small look="ghost" onclick={() => (showsAll = true)}
        >Show {count(rows.length - shown.length)} more</Button
      >
    </div>
  {/if}
</Section>

<style>
  div {
    margin-top: var(--space-3);
  }
</style>
