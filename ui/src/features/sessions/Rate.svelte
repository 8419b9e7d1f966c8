<!-- @component Rating of a participant, on which its weight in later votes depends. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import NumberField from "$design/NumberField.svelte";
  import Popover from "$design/Popover.svelte";
  import SelectField from "$design/SelectField.svelte";
  import { participantName } from "$lib/format/conversation";
  import { cluster } from "$lib/state/cluster.svelte";

  type Props = {
    /** Participants that responded and have no rating yet. */
    agents: readonly string[];
    onrate: (agent: string, accuracy: number, efficiency: number) => unknown;
  };
  const { agents, onrate }: Props = $props();

  let selectedAgent = $state("");
  let accuracy = $state<number | null>(null);
  let efficiency = $state<number | null>(100);

  const agent = $derived(agents.includes(selectedAgent) ? selectedAgent : (agents[0] ?? ""));
  const options = $derived(
    Object.fromEntries(
      agents.map((name) => [name, { label: participantName(name, cluster.nodes) }]),
    ),
  );
  const isPercentage = (value: number | null): value is number =>
    value !== null && Number.isInteger(value) && value >= 0 && value <= 100;
</script>

<Popover label="Rate a participant">
  {#snippet trigger({ open, opened })}
    <Button small aria-haspopup="dialog" aria-expanded={opened} onclick={open}>
      Rate a participant…
    </Button>
  {/snippet}
  {#snippet body({ close })}
    <form
      onsubmit={(event) => {
        event.preventDefault();
        if (!isPercentage(accuracy) || !isPercentage(efficiency)) return;
        close();
        onrate(agent, accuracy, efficiency);
        accuracy = null;
      }}
    >
      <SelectField
        label="Participant"
        {options}
        bind:value={() => agent, (agent) => (selectedAgent = agent)}
      />
      <NumberField
        label="Accuracy (%)"
        hint="How correct its answer was."
        min={0}
        max={100}
        bind:value={accuracy}
      />
      <NumberField
        label="Efficiency (%)"
        hint="Higher for less effort."
        min={0}
        max={100}
        bind:value={efficiency}
      />
      <Button
        type="submit"
        look="primary"
        reason={isPercentage(accuracy) && isPercentage(efficiency)
          ? null
          : "Enter two numbers up to 100."}
      >
        Rate {participantName(agent, cluster.nodes)}
      </Button>
    </form>
  {/snippet}
</Popover>

<style>
  form {
    display: grid;
    gap: var(--space-3);
  }
</style>
