<!-- @component Settings that only this computer can change. A part of its page. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import HomeNetwork from "$features/pairing/HomeNetwork.svelte";
  import Labels from "$features/pairing/Labels.svelte";
  import ProgramsSwitch from "$features/pairing/ProgramsSwitch.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import * as commands from "$lib/state/commands";
</script>

{#if cluster.self && cluster.status}
  <div data-do="programs">
    <Section title="Hosting" card>
      <ProgramsSwitch programs={cluster.self.programs} onchange={commands.setPrograms} />
    </Section>
  </div>
  <div data-do="portable">
    <Section title="Home and away" card>
      <HomeNetwork
        portable={cluster.self.portable === true}
        away={cluster.status.away === true}
        network={cluster.status.network}
        onportable={commands.setPortable}
        onhome={commands.setHome}
      />
    </Section>
  </div>
  <div data-do="label">
    <Section title="Labels" card>
      <Labels labels={cluster.self.labels} onset={commands.labelNode} />
    </Section>
  </div>
{/if}
