<!-- @component Settings that a computer keeps for itself. A part of its page. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import Toggle from "$design/Toggle.svelte";
  import Unattended from "$features/data/Unattended.svelte";
  import ManagementFault from "$features/nodes/ManagementFault.svelte";
  import HomeNetwork from "$features/pairing/HomeNetwork.svelte";
  import Labels from "$features/pairing/Labels.svelte";
  import ManagementSwitch from "$features/pairing/ManagementSwitch.svelte";
  import ProgramsSwitch from "$features/pairing/ProgramsSwitch.svelte";
  import { adminReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { labelNode, setHome, setPortable, setPrograms } from "$lib/state/commands";
  import { manageFault, mayManage } from "$lib/state/management";

  type Props = { node: (typeof cluster.nodes)[number] };
  const { node }: Props = $props();

  const fault = $derived(manageFault(node.id, "observer"));
</script>

{#if node.this}
  <div data-do="manage"><Section title="Management" card><ManagementSwitch /></Section></div>
{:else if mayManage()}
  <Section title="Management" card>
    <p class="quiet">
      {#if fault === null}
        {node.name} lets admins manage it from their own windows. To end that, run
        <code>covey node manage off</code> there.
      {:else}
        <ManagementFault node={node.id} role="observer" />
      {/if}
    </p>
  </Section>
{/if}
{#if !cluster.alone && adminReason() === null}
  <Unattended target={{ node: node.id }} on={node.unattended === true} />
{/if}
{#if fault === null}
  <div data-do="programs">
    <Section title="Hosting" card>
      <ProgramsSwitch
        programs={node.programs}
        onchange={(programs) => setPrograms(programs, node.id)}
      />
    </Section>
  </div>
  <div data-do="portable">
    <Section title="Home and away" card>
      <Toggle
        label="Portable"
        on={node.portable === true}
        hint={node.portable === true
          ? "Covey uses this computer last for snapshots and for other computers' agents. Away from home, it runs only its own agents."
          : "Turn this on for a laptop that you take with you."}
        onchange={(portable) => setPortable(portable, node.id)}
      />
      {#if node.this && cluster.status}
        <HomeNetwork
          away={cluster.status.away === true}
          network={cluster.status.network}
          onhome={setHome}
        />
      {/if}
    </Section>
  </div>
  <div data-do="label">
    <Section title="Labels" card>
      <Labels labels={node.labels} onset={(labels) => labelNode(labels, node.id)} />
    </Section>
  </div>
{/if}
