<!-- @component Settings by topic, with a search across all topics. -->
<script lang="ts">
  import Field from "$design/Field.svelte";
  import Folded from "$design/Folded.svelte";
  import Properties from "$design/Properties.svelte";
  import Section from "$design/Section.svelte";
  import SnapshotDisk from "$features/data/SnapshotDisk.svelte";
  import OwnRules from "$features/problems/OwnRules.svelte";
  import Secrets from "$features/secrets/Secrets.svelte";
  import AccessToken from "$features/settings/AccessToken.svelte";
  import AppSwitches from "$features/settings/AppSwitches.svelte";
  import MetricsToken from "$features/settings/MetricsToken.svelte";
  import Pending from "$features/settings/Pending.svelte";
  import SettingList from "$features/settings/SettingList.svelte";
  import { operatorReason } from "$lib/state/actions";
  import { limits } from "$lib/state/problems.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { appSwitches, loadSwitches } from "$lib/state/device.svelte";
  import { pageHref, route, setQuery } from "$lib/state/route.svelte";
  import { settings } from "$lib/state/settings.svelte";

  import AddressSettings from "./AddressSettings.svelte";
  import Appearance from "./Appearance.svelte";
  import DeveloperTools from "./DeveloperTools.svelte";
  import DeviceSettings from "./DeviceSettings.svelte";
  import NotificationSettings from "./NotificationSettings.svelte";
  import SettingsHistory from "./SettingsHistory.svelte";
  import Shortcuts from "./Shortcuts.svelte";
  import SupportReport from "./SupportReport.svelte";

  const TABS = [
    { value: "general", label: "General" },
    { value: "notifications", label: "Notifications" },
    { value: "alerts", label: "Problems" },
    { value: "secrets", label: "Secrets" },
    { value: "data", label: "Data and history" },
    { value: "network", label: "Network" },
    { value: "address", label: "Address and domain" },
    { value: "devices", label: "Devices" },
    { value: "keyboard", label: "Keyboard" },
    { value: "changes", label: "Changes" },
    { value: "about", label: "About" },
    { value: "developer", label: "Developer tools" },
  ] as const;

  const tab = $derived(TABS.find(({ value }) => value === route().query["tab"]) ?? TABS[0]);
  const search = $derived(route().query["q"] ?? "");
  const terms = $derived(search.toLowerCase().split(/\s+/u).filter(Boolean));
  const version = $derived(settings.view?.version);

  /**
   * Names that an alert rule can refer to. A rule cannot contain a name with a space, so such a
   * computer is listed by the prefix of its id.
   */
  const names = $derived({
    agent: cluster.agents.map(({ id }) => id),
    node: cluster.nodes.map(({ id, name }) => (/\s/u.test(name) ? id.slice(0, 8) : name)),
  });

  $effect(() => settings.start());
  $effect(() => void loadSwitches());
  // An undo or a change on another computer may alter the rules.
  $effect(() => {
    if (tab.value === "alerts" && version !== undefined) void limits.loadRules();
  });
</script>

<div class="page">
  <div class="side">
    <h1>Settings</h1>
    <Field label="Search">
      {#snippet children({ id })}
        <input
          {id}
          data-filter
          type="search"
          value={search}
          oninput={(event) => setQuery({ q: event.currentTarget.value })}
          autocomplete="off"
          spellcheck="false"
        />
      {/snippet}
    </Field>
    <ul aria-label="Topics">
      {#each TABS as { value, label } (value)}
        <li>
          <a
            href={pageHref("settings", { tab: value })}
            aria-current={value === tab.value && terms.length === 0 ? "true" : undefined}>{label}</a
          >
        </li>
      {/each}
    </ul>
  </div>
  <div class={["cards", { wide: tab.value === "developer" }]}>
    {#if settings.view && settings.view.pending.length > 0}
      <Section title="Pending changes" card>
        <Pending
          pending={settings.view.pending}
          now={now()}
          onwithdraw={(id) => settings.withdraw(id)}
        />
      </Section>
    {/if}
    {#if terms.length > 0}
      <SettingList
        title="Results"
        filter={({ key, title, description }) =>
          terms.every((term) => `${key} ${title} ${description}`.toLowerCase().includes(term))}
      />
    {:else if tab.value === "notifications"}
      <NotificationSettings />
    {:else if tab.value === "alerts"}
      <p class="quiet">
        When a value passes its limit, Covey shows a problem on Home and notifies you.
      </p>
      <Section title="Your own rules" card>
        <OwnRules
          rules={limits.rules}
          {names}
          reason={operatorReason()}
          onchange={(edit) => limits.change(edit)}
        />
      </Section>
      <SettingList
        title="Built-in limits"
        filter={({ topic, kind }) => topic === "alerts" && kind.kind !== "alert_rules"}
      />
    {:else if tab.value === "secrets"}
      <Secrets />
    {:else if tab.value === "address"}
      <AddressSettings />
    {:else if tab.value === "devices"}
      <DeviceSettings />
    {:else if tab.value === "keyboard"}
      <Shortcuts />
    {:else if tab.value === "changes"}
      <SettingsHistory />
    {:else if tab.value === "about"}
      <Section title="About" card>
        <Properties>
          <dt>Version of Covey</dt>
          <dd>{cluster.status?.version}</dd>
          <dt>This computer</dt>
          <dd>{cluster.status?.name}</dd>
          <dt>Cluster</dt>
          <dd>{cluster.status?.cluster_name}</dd>
          <dt>License</dt>
          <dd>Apache-2.0 or MIT</dd>
          <dt>Privacy</dt>
          <dd>This window connects only to Covey on this computer.</dd>
        </Properties>
      </Section>
      <Section title="Access token" card><AccessToken /></Section>
      <Section title="Prometheus" card><MetricsToken /></Section>
      <Section title="Report a problem" card><SupportReport /></Section>
    {:else if tab.value === "developer"}
      <DeveloperTools />
      <SettingList title="Advanced settings" filter={({ topic }) => topic === "developer"} />
    {:else if tab.value === "general"}
      {#if appSwitches().length > 0}
        <Section title="This app" card>
          <AppSwitches
            switches={appSwitches().slice(0, 1)}
            note="Covey then starts in the tray, so this computer runs agents as soon as you log in."
          />
        </Section>
      {/if}
      <SettingList title="General" filter={({ key }) => key === "cluster.name"} />
      <Appearance />
      <Folded label="Advanced">
        <SettingList
          title="Distribution of work"
          filter={({ topic, key }) => topic === "general" && key !== "cluster.name"}
        />
      </Folded>
    {:else}
      {#if tab.value === "data"}
        <Section title="Disk for snapshots" card><SnapshotDisk /></Section>
      {/if}
      <SettingList title={tab.label} filter={({ topic }) => topic === tab.value} />
    {/if}
  </div>
</div>

<style>
  .page {
    display: grid;
    grid-template-columns: var(--size-facets) minmax(0, 1fr);
    align-items: start;
    gap: var(--space-3) var(--space-6);
    padding: var(--space-4) var(--space-page) var(--space-6);
  }

  .side {
    position: sticky;
    top: var(--space-4);
    display: grid;
    gap: var(--space-3);
  }

  a {
    display: flex;
    align-items: center;
    min-height: var(--size-row);
    padding: 0 var(--space-3);
    border-radius: var(--radius-control);
    color: var(--color-text-soft);
  }

  a:hover {
    background: var(--color-hover);
    text-decoration: none;
  }

  a[aria-current] {
    background: var(--color-selected);
    color: var(--color-text);
    font-weight: var(--weight-medium);
  }

  .cards {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
    max-width: calc(var(--size-dialog-wide) + var(--size-card));
  }

  .wide {
    max-width: none;
  }

  @media (width < 900px) {
    .page {
      grid-template-columns: minmax(0, 1fr);
    }

    .side {
      position: static;
    }

    ul {
      display: flex;
      flex-wrap: wrap;
    }
  }
</style>
