<!-- @component Expected placement of an agent before its start, and every excluded node. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import type { PlacementView } from "$lib/ipc/bindings";
  import type { SpecDraft } from "$lib/ipc/protocol";
  import { pluralize } from "$lib/format/number";
  import { previewAgent } from "$lib/state/commands";

  type Props = {
    /** Valid specification; undefined while the form has faults. */
    spec: SpecDraft | undefined;
    /** Preferred node, or an empty text. */
    pin: string;
  };
  const { spec, pin }: Props = $props();

  /** Debounce delay: longer than most pauses between letters, shorter than those between words. */
  const DEBOUNCE_MS = 400;

  let placement = $state.raw<PlacementView>();

  const excluded = $derived(placement?.candidates.filter(({ score }) => score === null) ?? []);
  const eligible = $derived((placement?.candidates.length ?? 0) - excluded.length);
  const host = $derived(placement?.candidates.find(({ hosts }) => hosts));

  /** The node describes a preview as if the agent had been started already. */
  const asForecast = (sentence: string) => sentence.replace(/^starting on /u, "will run on ");

  $effect(() => {
    const [previewSpec, preferredNode] = [spec, pin === "" ? null : pin];
    if (previewSpec === undefined) {
      placement = undefined;
      return;
    }
    let isCurrent = true;
    const read = async () => {
      const result = await previewAgent(previewSpec, preferredNode);
      if (isCurrent) placement = result.ok ? result.value : undefined;
    };
    const timer = setTimeout(() => void read(), DEBOUNCE_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  });
</script>

{#if placement}
  <section aria-label="Expected placement">
    <StatusMark tone={eligible > 0 ? "ok" : "warn"} label="Expected placement" bare />
    <div>
      {#each placement.waiting as sentence (sentence)}
        <p>{asForecast(sentence)}</p>
      {:else}
        {#if host}<p>runs on {host.name} now</p>{/if}
      {/each}
      <details>
        <summary class="quiet">
          {eligible} of {pluralize(placement.candidates.length, "computer")} can run it
        </summary>
        <ul>
          {#each excluded as candidate (candidate.node)}
            <li>{candidate.name}: {candidate.excluded.join("; ")}</li>
          {:else}
            <li>No computer is excluded.</li>
          {/each}
        </ul>
      </details>
    </div>
  </section>
{/if}

<style>
  section {
    display: flex;
    gap: var(--space-2);
  }

  section > div {
    min-width: 0;
    overflow-wrap: anywhere;
  }

  p::first-letter {
    text-transform: uppercase;
  }

  details {
    font-size: var(--text-small);
  }

  summary {
    width: fit-content;
    cursor: pointer;
  }
</style>
