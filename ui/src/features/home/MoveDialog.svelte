<!-- @component Confirmation of the move of an agent, with the choice of the computer. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import SelectField from "$design/SelectField.svelte";
  import { pinSentence } from "$lib/format/agent";
  import { groupWarning, strategyOf } from "$lib/format/volumes";
  import type { PlacementStrategy, PlacementView } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";
  import { explainAgent, moveAgent, readAgentSpec } from "$lib/state/commands";

  type Props = {
    name: string;
    /** Computer that is chosen at first. */
    to: string;
    onclose: () => void;
  };
  const { name, to, onclose }: Props = $props();

  let target = $derived(to);
  let candidates = $state.raw<PlacementView["candidates"]>([]);
  let strategy = $state<PlacementStrategy>();
  const options = $derived(
    Object.fromEntries(
      cluster.nodes
        .filter(({ state }) => state === "alive")
        .map((node) => [node.id, { label: node.name }]),
    ),
  );
  const agent = $derived(cluster.agent(name));
  const targetName = $derived(cluster.nodeName(target));
  const exclusions = $derived(candidates.find(({ node }) => node === target)?.excluded ?? []);

  $effect(() => {
    void Promise.all([explainAgent(name), readAgentSpec(name)]).then(([placement, spec]) => {
      if (placement.ok) candidates = placement.value.candidates;
      if (spec.ok)
        strategy = strategyOf(
          spec.value.placement,
          cluster.agent(name)?.unprotected,
          spec.value.runtime,
        );
    });
  });

  function confirm() {
    void moveAgent(name, target);
    onclose();
  }
</script>

<Modal title="Move {name}" {onclose}>
  <SelectField
    label="Run {name} on"
    bind:value={target}
    {options}
    hint={`${pinSentence(targetName, strategy)} ${agent ? groupWarning(agent) : ""}`.trim()}
    fault={exclusions.length > 0
      ? `${targetName} is excluded now: ${exclusions.join("; ")}.`
      : undefined}
  />
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button look="primary" onclick={confirm}>Move {name}</Button>
  {/snippet}
</Modal>
