<!-- @component Traced requests: the newest, and below them the steps of the chosen one, each with its
     node and its time. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import Table from "$design/Table.svelte";
  import { count, formatMicros } from "$lib/format/number";
  import { ago } from "$lib/format/time";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { traces } from "$lib/state/traces.svelte";

  import { stepsOf } from "./steps";

  const steps = $derived(stepsOf(traces.spans));
  const selectedTrace = $derived(traces.list?.find(({ trace }) => trace === traces.selectedId));
  const title = $derived(
    [selectedTrace?.agent, selectedTrace?.name ?? "Trace"].filter(Boolean).join(": "),
  );
  const silentNodeNames = $derived(traces.silentNodes.map((id) => cluster.nodeName(id)).join(", "));

  $effect(() => void traces.load());
</script>

<Section title="Traces" card>
  {#snippet tools()}
    <Button small onclick={() => traces.load()}>Refresh</Button>
  {/snippet}
  {#if traces.list !== null && traces.fault !== null}
    <p class="quiet" role="status">{traces.fault}</p>
  {/if}
  {#if traces.list === null}
    <p class="quiet" role="status">{traces.fault ?? "Loading…"}</p>
  {:else if traces.list.length === 0}
    <p class="quiet">No traces yet. Requests to services appear here, each with its steps.</p>
  {:else}
    <Table dense label="Newest traces">
      <thead>
        <tr>
          <th scope="col">Request</th>
          <th scope="col" class="spare">Service</th>
          <th scope="col" class="number slim">Began</th>
          <th scope="col" class="number slim">Duration</th>
          <th scope="col" class="number slim roomy">Steps</th>
          <th scope="col" class="number slim">Errors</th>
        </tr>
      </thead>
      <tbody>
        {#each traces.list as trace (trace.trace)}
          <tr class={{ chosen: trace.trace === traces.selectedId }}>
            <th scope="row" title={trace.name}>
              <button
                class="link"
                aria-pressed={trace.trace === traces.selectedId}
                onclick={() => traces.choose(trace.trace)}
              >
                {trace.name}
              </button>
            </th>
            <td class="spare" title={trace.agent}>{trace.agent ?? "–"}</td>
            <td class="number">{ago(trace.start_us / 1_000, now())}</td>
            <td class="number">{formatMicros(trace.duration_us)}</td>
            <td class="number roomy">{count(trace.spans)}</td>
            <td class="number">{trace.errors === 0 ? "–" : count(trace.errors)}</td>
          </tr>
        {/each}
      </tbody>
    </Table>
  {/if}
  {#if silentNodeNames !== ""}
    <p class="quiet">Steps may be missing: no response from {silentNodeNames}.</p>
  {/if}
</Section>

{#if steps.length > 0}
  <Section {title} card>
    <Table dense label="Steps of the trace">
      <thead>
        <tr>
          <th scope="col">Step</th>
          <th scope="col" class="roomy">Agent</th>
          <th scope="col">Computer</th>
          <th scope="col" class="wide">Time</th>
          <th scope="col" class="number slim">Duration</th>
        </tr>
      </thead>
      <tbody>
        {#each steps as { span, depth, left, width } (span.id)}
          <tr>
            <th scope="row" title={span.name} style:--local-depth={depth}>
              <span class="step">{span.name}</span>
            </th>
            <td class="roomy" title={span.agent}>{span.agent}</td>
            <td>{cluster.nodeName(span.node)}</td>
            <td title={span.error}>
              <i class={{ failed: span.error !== null }} style:left="{left}%" style:width="{width}%"
              ></i>
              {#if span.error !== null}<span class="error">{span.error}</span>{/if}
            </td>
            <td class="number">{formatMicros(span.duration_us)}</td>
          </tr>
        {/each}
      </tbody>
    </Table>
  </Section>
{/if}

<style>
  .slim {
    width: 12%;
  }

  @container (width < 600px) {
    .slim {
      width: calc(var(--size-label) / 2 + var(--space-2));
    }
  }

  .wide {
    width: 40%;
  }

  .chosen {
    background: var(--color-selected);
  }

  .link {
    padding: 0;
    border: 0;
    background: none;
    color: var(--color-link);
    cursor: pointer;
  }

  .step {
    padding-left: calc(var(--local-depth) * var(--space-3));
  }

  i {
    position: relative;
    display: block;
    min-width: var(--border-focus);
    height: var(--space-2);
    border-radius: var(--radius-small);
    background: var(--color-status-active);
  }

  i.failed {
    background: var(--color-status-bad);
  }

  .error {
    color: var(--color-text-bad);
    font-size: var(--text-tiny);
  }

  p {
    margin-top: var(--space-2);
    font-size: var(--text-small);
  }
</style>
