<!-- @component Keyboard shortcuts of the panel on this device. A part of the page Settings. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import Toggle from "$design/Toggle.svelte";
  import KeyList from "$features/palette/KeyList.svelte";
  import Rebind from "$features/palette/Rebind.svelte";
  import { keyedActions } from "$lib/state/actions";
  import { appearance, setAppearance } from "$lib/state/appearance.svelte";
</script>

<Section title="Keyboard shortcuts" card>
  <div class="switch">
    <Toggle
      label="Shortcuts without Ctrl or ⌘"
      on={appearance().singleKeys}
      hint="For example g a and /. Off while you type."
      onchange={(singleKeys) => setAppearance({ singleKeys })}
    />
  </div>
  <KeyList actions={keyedActions()} />
  <Rebind />
</Section>

<style>
  .switch {
    margin-bottom: var(--space-4);
  }
</style>
