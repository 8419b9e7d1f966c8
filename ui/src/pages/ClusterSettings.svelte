<!-- @component Settings of the cluster and its nodes, with their history. A part of the page Settings. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import Pending from "$features/settings/Pending.svelte";
  import SettingList from "$features/settings/SettingList.svelte";
  import Versions from "$features/settings/Versions.svelte";
  import { operatorReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { settings } from "$lib/state/settings.svelte";

  $effect(() => settings.start());

  const nodes = $derived(
    cluster.nodes.map(({ id, name, this: isSelf }) => ({ id, name, this: isSelf })),
  );
  const reason = $derived(operatorReason());
</script>

{#if settings.view && settings.view.pending.length > 0}
  <Section title="Pending changes" card>
    <Pending
      pending={settings.view.pending}
      now={now()}
      onwithdraw={(id) => settings.withdraw(id)}
    />
  </Section>
{/if}
<Section title="Cluster and nodes" card>
  {#if settings.view}
    <SettingList
      view={settings.view}
      now={now()}
      {nodes}
      {reason}
      onset={(...change) => settings.set(...change)}
    />
  {:else}
    <p class="quiet" role="status">{settings.fault ?? "Loading…"}</p>
  {/if}
</Section>
<Section title="History" card>
  <Versions
    versions={settings.versions}
    now={now()}
    nodeName={(id) => cluster.nodeName(id)}
    {reason}
    onrollback={(to) => settings.rollBack(to)}
  />
</Section>
