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
  const contrasts = [
    { value: "system", label: "System" },
    { value: "more", label: "High" },
  ] as const;
  const densities = [
    { value: "compact", label: "Compact" },
    { value: "standard", label: "Standard" },
    { value: "comfortable", label: "Comfortable" },
  ] as const;
  const motions = [
    { value: "system", label: "System" },
    { value: "full", label: "Full" },
    { value: "still", label: "Reduced" },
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
    <div class="row">
      <span>Contrast</span>
      <Segments
        label="Contrast"
        options={contrasts}
        value={appearance().contrast}
        onchange={(contrast) => setAppearance({ contrast })}
      />
    </div>
    <div class="row">
      <span>Table density</span>
      <Segments
        label="Table density"
        options={densities}
        value={appearance().density}
        onchange={(density) => setAppearance({ density })}
      />
    </div>
    <div class="row">
      <span>
        Motion<br /><span class="quiet">Reduced turns off animations. You still see all data.</span>
      </span>
      <Segments
        label="Motion"
        options={motions}
        value={appearance().motion}
        onchange={(motion) => setAppearance({ motion })}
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
