<!-- @component Choice to let an agent, or the agents of a computer, continue without asking. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import Toggle from "$design/Toggle.svelte";
  import type { UnattendedTarget } from "$lib/ipc/bindings";
  import { setUnattended } from "$lib/state/data";

  type Props = {
    target: UnattendedTarget;
    on: boolean;
    /** Name of the agent's computer, if the choice was made for all its agents. */
    chosenFor?: string | undefined;
  };
  const { target, on, chosenFor }: Props = $props();

  const hint = $derived.by(() => {
    if (chosenFor !== undefined) return `This is already on for all agents of ${chosenFor}.`;

    const subject = "agent" in target ? "The agent" : "Each agent of this computer";
    return on
      ? `${subject} waits one minute for a computer that may have its newest data. It then continues from the best copy within reach.`
      : `${subject} waits for a computer that may have its newest data, until that computer is back or you decide.`;
  });
</script>

<Section title="When a computer is missing" card>
  <Toggle
    label="Continue without asking, even if the last changes may be missing"
    {on}
    {hint}
    onchange={(next) => setUnattended(target, next)}
  />
</Section>
