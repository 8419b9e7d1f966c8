<!-- @component Settings: appearance of the panel on this device first, then the cluster and developer tools. -->
<script lang="ts">
  import Properties from "$design/Properties.svelte";
  import Section from "$design/Section.svelte";
  import Segments from "$design/Segments.svelte";
  import Toggle from "$design/Toggle.svelte";
  import KeyList from "$features/palette/KeyList.svelte";
  import Rebind from "$features/palette/Rebind.svelte";
  import AppSwitches from "$features/settings/AppSwitches.svelte";
  import { shortId } from "$lib/format/id";
  import { keyedActions } from "$lib/state/actions";
  import { appearance, setAppearance } from "$lib/state/appearance.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { appSwitches, toggleSwitch, loadSwitches } from "$lib/state/device.svelte";
  import { route, setQuery } from "$lib/state/route.svelte";

  import ClusterSettings from "./ClusterSettings.svelte";
  import DeveloperTools from "./DeveloperTools.svelte";
  import SupportReport from "./SupportReport.svelte";

  const TABS = [
    { value: "appearance", label: "Appearance" },
    { value: "cluster", label: "Cluster" },
    { value: "developer", label: "Developer tools" },
  ] as const;

  const tab = $derived(
    TABS.find(({ value }) => value === route().query["tab"])?.value ?? "appearance",
  );

  $effect(() => void loadSwitches());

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

<div class="page">
  <header>
    <h1>Settings</h1>
    <Segments label="Part" options={TABS} value={tab} onchange={(tab) => setQuery({ tab })} />
  </header>
  {#if tab === "cluster"}
    <ClusterSettings />
  {:else if tab === "developer"}
    <DeveloperTools />
  {:else}
    <div class="columns">
      <div class="column">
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
                Motion<br /><span class="quiet">Reduced hides animations, but no data.</span>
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
              hint="This panel changes nothing until you end it here or in the top bar."
              onchange={(observing) => setAppearance({ observing })}
            />
          </div>
          <p class="quiet">Saved on this device only.</p>
        </Section>
        {#if appSwitches().length > 0}
          <Section title="This app" card>
            <AppSwitches switches={appSwitches()} ontoggle={toggleSwitch} />
          </Section>
        {/if}
        <Section title="About" card>
          <Properties>
            <dt>Covey</dt>
            <dd>{cluster.status?.version ?? "–"}</dd>
            <dt>Node</dt>
            <dd>
              {cluster.status?.name ?? "–"}
              <code>{shortId(cluster.status?.node ?? "")}</code>
            </dd>
            <dt>Cluster</dt>
            <dd>
              {cluster.status?.cluster_name ?? "–"}
              <code>{shortId(cluster.status?.cluster ?? "")}</code>
            </dd>
            <dt>License</dt>
            <dd>Apache-2.0 or MIT</dd>
            <dt>Network</dt>
            <dd>The panel connects to this node only.</dd>
          </Properties>
          <div class="report"><SupportReport /></div>
        </Section>
      </div>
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
    </div>
  {/if}
</div>

<style>
  .page {
    display: grid;
    gap: var(--space-3);
    padding: var(--space-3) var(--space-4) var(--space-6);
  }

  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2) var(--space-4);
  }

  .columns {
    display: grid;
    grid-template-columns: minmax(0, 3fr) minmax(0, 2fr);
    gap: var(--space-3);
    align-items: start;
  }

  .column {
    display: grid;
    gap: var(--space-3);
  }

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

  .report {
    margin-top: var(--space-3);
  }

  .switch {
    margin-bottom: var(--space-4);
  }

  @media (width < 1000px) {
    .columns {
      grid-template-columns: minmax(0, 1fr);
      max-width: var(--size-dialog-wide);
    }
  }
</style>
