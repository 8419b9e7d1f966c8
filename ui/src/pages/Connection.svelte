<!-- @component Connection check of this computer, which opens if it found something. A part of the page
     Computers. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Checks from "$features/doctor/Checks.svelte";
  import Sources from "$features/doctor/Sources.svelte";
  import { pluralize } from "$lib/format/number";
  import { ago } from "$lib/format/time";
  import { now } from "$lib/state/clock.svelte";
  import { doctor, renewDoctor, runDoctor } from "$lib/state/doctor.svelte";

  type Props = {
    /** True if the user asked for the check. */
    asked: boolean;
  };
  const { asked }: Props = $props();

  const check = $derived(doctor());
  const report = $derived(check.report);
  const problemCount = $derived(
    (report?.checks ?? []).filter(({ verdict }) => verdict === "fail" || verdict === "warn").length,
  );
  /**
   * Open state that the user chose for the details. While undefined, the details open on request or
   * if the check found a problem.
   */
  let openOverride = $state<boolean>();

  // `untrack` keeps the new report from triggering the effect again, so it runs once per visit.
  $effect(() => {
    void untrack(renewDoctor);
  });
</script>

<Section title="Connection check" card>
  {#snippet tools()}
    <Button
      small
      reason={check.running ? "In progress. Takes up to 5 seconds." : null}
      onclick={runDoctor}
    >
      Check now
    </Button>
  {/snippet}
  <p class="lead" role="status">
    {#if report === null && check.fault === null}
      Checking interfaces, multicast, ports and connections…
    {:else if check.fault !== null}
      {check.fault}
    {:else if report !== null}
      <StatusMark
        tone={report.verdict === "fail" ? "bad" : report.verdict === "warn" ? "warn" : "ok"}
        label={problemCount === 0
          ? "No network problems"
          : `${pluralize(problemCount, "finding")} about the network`}
      />
      <span class="quiet">{check.at === null ? "" : `checked ${ago(check.at, now())}`}</span>
    {/if}
  </p>
  {#if report !== null}
    <details
      bind:open={() => openOverride ?? (asked || problemCount > 0), (open) => (openOverride = open)}
    >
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
