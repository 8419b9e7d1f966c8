<!-- @component Reason why an agent can't have synchronous replication, or else what it leaves out. -->
<script lang="ts">
  import type { SyncCoverage } from "$lib/ipc/bindings";
  import type { SpecDraft } from "$lib/ipc/protocol";
  import { previewAgent } from "$lib/state/commands";

  import { withSynchronous } from "./syncReplication";

  type Props = {
    /** Valid specification; undefined while a form has faults. */
    spec: SpecDraft | undefined;
    /** False to show only a refusal. */
    listsUncovered?: boolean;
    /** Answer of the node, for the parent to read. */
    coverage?: SyncCoverage | undefined;
  };
  let { spec, listsUncovered = true, coverage = $bindable() }: Props = $props();

  /** Debounce delay, for a specification that is being typed. */
  const DEBOUNCE_MS = 200;

  $effect(() => {
    if (spec === undefined) {
      coverage = undefined;
      return;
    }

    // With the option on, a refusal would fail the whole preview.
    const previewSpec = withSynchronous(spec, false);
    let isCurrent = true;
    const read = async () => {
      const result = await previewAgent(previewSpec, null);
      if (isCurrent) coverage = result.ok ? result.value.sync_coverage : undefined;
    };
    const timer = setTimeout(() => void read(), DEBOUNCE_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  });
</script>

{#if coverage?.refusal}
  <p>Not available: {coverage.refusal}.</p>
{:else if coverage && listsUncovered}
  <p>Not covered: {coverage.uncovered.join("; ")}.</p>
{/if}

<style>
  p {
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
</style>
