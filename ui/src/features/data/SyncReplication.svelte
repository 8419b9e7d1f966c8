<!-- @component Synchronous replication of an agent: its state, its limits, and its switch. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { AgentSpec, AgentView, SyncCoverage } from "$lib/ipc/bindings";
  import { updateAgent } from "$lib/state/versions";

  import SyncLimits from "./SyncLimits.svelte";
  import { SYNC_HINT, SYNC_STATES, withSynchronous } from "./syncReplication";

  type Props = { agent: AgentView; spec: AgentSpec; reason: string | null };
  const { agent, spec, reason }: Props = $props();

  let coverage = $state.raw<SyncCoverage>();

  const { replication } = $derived(agent);
  const turnsOn = $derived(replication === undefined);
  const target = $derived(turnsOn ? "on" : "off");
  const refusal = $derived(turnsOn && coverage?.refusal ? "Not available for this agent." : null);
  const when = $derived.by(() => {
    if (!agent.should_run) return `Applies when ${spec.name} starts again.`;
    if (agent.node !== null) return `Restarts ${spec.name}.`;

    return turnsOn
      ? `${spec.name} is not running. If its computer is offline, it will wait for that computer instead of failing over.`
      : `${spec.name} is not running. If it waits for an offline computer, switch that on or accept the loss first.`;
  });
  const sentence = $derived.by(() => {
    if (!turnsOn) return `${when} With this off, a failover can lose its last changes.`;

    const wait = `After a power cut, ${spec.name} may wait until both computers are on.`;
    return spec.runtime.kind === "project"
      ? `${when} Covey then acts as a reverse proxy at its published ports, and the computer's firewall applies to them. ${wait}`
      : `${when} ${wait}`;
  });

  const toggle = () =>
    updateAgent(
      withSynchronous(spec, turnsOn),
      `Turned ${target} synchronous replication for ${spec.name}`,
    );
</script>

<Section title="Synchronous replication" card>
  {#snippet tools()}
    <Confirm
      action="Turn {target}"
      {sentence}
      reason={reason ?? refusal}
      line="covey agent set {spec.name} data.synchronous={turnsOn}"
      onconfirm={toggle}
    >
      Turn {target}…
    </Confirm>
  {/snippet}
  <div>
    {#if replication}
      <p class="state">
        <StatusMark {...SYNC_STATES[replication.state]} bare /><span>{replication.text}</span>
      </p>
      {#if replication.state === "in_sync"}<p class="quiet">{SYNC_HINT}</p>{/if}
    {:else}
      <p>Off. A failover can lose the changes since the last snapshot.</p>
      <p class="quiet">When on: {SYNC_HINT}</p>
    {/if}
    <SyncLimits {spec} bind:coverage />
  </div>
</Section>

<style>
  div {
    display: grid;
    gap: var(--space-2);
  }

  .state {
    display: grid;
    grid-template-columns: max-content minmax(0, 1fr);
    align-items: baseline;
    gap: var(--space-2);
  }
</style>
