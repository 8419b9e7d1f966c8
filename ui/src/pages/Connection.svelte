<!-- @component Connection check of this computer, which opens if it found something. A part of the page
     Computers. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Checks from "$features/doctor/Checks.svelte";
  import Sources from "$features/doctor/Sources.svelte";
  import { counted } from "$lib/format/number";
  import { ago } from "$lib/format/time";
  import { now } from "$lib/state/clock.svelte";
  import { doctor, renewDoctor, runDoctor } from "$lib/state/doctor.svelte";

  type Props = {
    /** True if the user asked for the check. */
    asked: boolean;
  };
  const { asked }: Props = $props();

  const visit = $derived(doctor());
  const report = $derived(visit.report);
  const bad = $derived(
    (report?.checks ?? []).filter(({ verdict }) => verdict === "fail" || verdict === "warn").length,
  );
  /** Choice of the user; undefined: open if the check found a problem. */
  let opened = $state<boolean>();

  // Runs once for each visit, independently of the result.
  $effect(() => {
    void untrack(renewDoctor);
  });
</script>

<Section title="Connection check" card>
  {#snippet tools()}
    <Button
      small
      reason={visit.running ? "In progress. Takes up to 5 seconds." : null}
      onclick={runDoctor}>Check now</Button
    >
  {/snippet}
  <p class="lead" role="status">
    {#if report === null && visit.fault === null}
      Checking interfaces, multicast, ports and connections…
    {:else if visit.fault !== null}
      {visit.fault}
    {:else if report !== null}
      <StatusMark
        tone={report.verdict === "fail" ? "bad" : report.verdict === "warn" ? "warn" : "ok"}
        label={bad === 0 ? "No network problems" : `${counted(bad, "problem")} found`}
      />
      <span class="quiet">{visit.at === null ? "" : `checked ${ago(visit.at, now())}`}</span>
    {/if}
  </p>
  {#if report !== null}
    <details bind:open={() => opened ?? (asked || bad > 0), (open) => (opened = open)}>
      <summary>Details</summary>
      <div class="columns">
        <Section title="Checks">
          <Checks checks={report.checks} />
        </Section>
        <Section title="Discovery">
          <Sources sources={report.sources} />
        </Section>
      </div>
      <p class="quiet foot">
        Covers the network of this computer only. On the command line: <code>covey doctor</code>.
      </p>
    </details>
  {/if}
</Section>

<style>
  .lead {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--space-3);
    min-height: var(--line-body);
  }

  details {
    margin-top: var(--space-2);
  }

  summary {
    width: fit-content;
    color: var(--color-text-soft);
    cursor: pointer;
  }

  .columns {
    display: grid;
    grid-template-columns: minmax(0, 4fr) minmax(0, 3fr);
    gap: 0 var(--space-6);
    align-items: start;
  }

  .foot {
    margin-top: var(--space-3);
    font-size: var(--text-small);
  }

  @media (width < 900px) {
    .columns {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
