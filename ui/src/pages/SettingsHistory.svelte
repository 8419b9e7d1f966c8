<!-- @component Changes of the settings, with roll-back and reset. A part of the page Settings. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import Versions from "$features/settings/Versions.svelte";
  import { adminReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { settings } from "$lib/state/settings.svelte";
</script>

<Section title="Changes of settings" card>
  {#snippet tools()}
    <Confirm
      action="Reset all settings"
      sentence="Returns every setting to its default, and removes your own rules and notification addresses. You can undo this."
      reason={adminReason()}
      onconfirm={() => settings.reset()}
    >
      Reset all…
    </Confirm>
  {/snippet}
  <Versions
    versions={settings.versions}
    now={now()}
    nodeName={(id) => cluster.nodeName(id)}
    reason={adminReason()}
    onrollback={(to) => settings.rollBack(to)}
  />
  {#each settings.view?.unknown ?? [] as { key, value }, index (index)}
    <p class="quiet">A newer version of Covey set {key} to {value}. It has no effect here.</p>
  {/each}
</Section>
