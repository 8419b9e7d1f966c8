<!--
  @component
  Replay of a session: a sequence diagram with a slider over the messages, and the convergence of
  the rounds.
-->
<script lang="ts">
  import Bars from "$design/Bars.svelte";
  import { count, formatMicros } from "$lib/format/number";
  import { acceptances, describeNote, percentOf } from "$lib/format/session";
  import type { SessionView } from "$lib/ipc/bindings";

  import Sequence from "./Sequence.svelte";

  type Props = { session: SessionView };
  const { session }: Props = $props();

  /** Last event that is drawn in full; undefined follows the newest. */
  let selectedStep = $state<number>();

  const lastStep = $derived(session.journal.length - 1);
  const step = $derived(Math.min(selectedStep ?? lastStep, lastStep));
  const note = $derived(session.journal[step]);
  const caption = $derived(
    note === undefined ? "" : `After ${formatMicros(note.after_us)}: ${describeNote(note, null)}`,
  );
  const rounds = $derived(
    acceptances(session.journal).map(({ round, accepted, asked }) => ({
      label: `Accepted in round ${round}`,
      amount: `${count(accepted)} of ${count(asked)}`,
      share: percentOf(accepted, asked),
    })),
  );
</script>

{#if rounds.length > 1}<div class="rounds"><Bars rows={rounds} /></div>{/if}

<Sequence {session} {step} />
{#if lastStep > 0}
  <label>
    <span class="number">Event {count(step + 1)} of {count(lastStep + 1)}</span>
    <input
      type="range"
      min="0"
      max={lastStep}
      value={step}
      aria-valuetext={caption}
      oninput={({ currentTarget: { valueAsNumber } }) =>
        (selectedStep = valueAsNumber === lastStep ? undefined : valueAsNumber)}
    />
  </label>
  <p class="quiet">{caption}</p>
{/if}

<style>
  .rounds {
    margin-bottom: var(--space-3);
  }

  label {
    display: flex;
    align-items: center;
    gap: var(--space-3);
    margin-top: var(--space-2);
    font-size: var(--text-small);
  }

  input {
    flex: 1;
    min-width: 0;
    accent-color: var(--color-accent);
  }

  p {
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
</style>
