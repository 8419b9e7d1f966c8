<!-- @component Appearance of the panel on this device. A part of the page Settings. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import Segments from "$design/Segments.svelte";
  import Toggle from "$design/Toggle.svelte";
  import { appearance, setAppearance } from "$lib/state/appearance.svelte";

  const themes = [
    { value: "system", label: "System" },
    { value: "light", label: "Light" },
    { value: "dark", label: "Dark" },
  ] as const;
</script>

<Section title="Appearance" card>
  <div class="rows">
    <div class="row">
      <span>Theme</span>
      <Segments
        label="Theme"
        options={themes}
        value={appearance().theme}
        onchange={(theme) => setAppearance({ theme })}
      />
    </div>
    <Toggle
      label="Observe only"
      on={appearance().observing}
      hint="Makes this panel read-only until you turn it off here or in the top bar."
      onchange={(observing) => setAppearance({ observing })}
    />
  </div>
  <p class="quiet">Saved on this device only.</p>
</Section>

<style>
  .rows {
    display: grid;
    gap: var(--space-3);
    margin-bottom: var(--space-3);
  }

  .row {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-2) var(--space-4);
  }
</style>
