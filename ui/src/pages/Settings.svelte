<!-- @component Settings by topic, with a search across all topics. -->
<script lang="ts">
  import Field from "$design/Field.svelte";
  import Section from "$design/Section.svelte";
  import SnapshotDisk from "$features/data/SnapshotDisk.svelte";
  import Secrets from "$features/secrets/Secrets.svelte";
  import AppSwitches from "$features/settings/AppSwitches.svelte";
  import FoldedPart from "$features/settings/FoldedPart.svelte";
  import Pending from "$features/settings/Pending.svelte";
  import SettingList from "$features/settings/SettingList.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { appSwitches, loadSwitches } from "$lib/state/device.svelte";
  import { pageHref, route, setQuery } from "$lib/state/route.svelte";
  import { settings } from "$lib/state/settings.svelte";

  import AddressSettings from "./AddressSettings.svelte";
  import AdvancedSettings from "./AdvancedSettings.svelte";
  import Appearance from "./Appearance.svelte";
  import DeviceSettings from "./DeviceSettings.svelte";
  import LimitSettings from "./LimitSettings.svelte";
  import NotificationSettings from "./NotificationSettings.svelte";
  import SupportReport from "./SupportReport.svelte";

  /** A link to one of the folded `parts` of a tab opens that tab. */
  type Tab = { value: string; label: string; parts?: readonly string[] };
  const TABS: readonly [Tab, ...Tab[]] = [
    { value: "general", label: "General" },
    { value: "notifications", label: "Notifications", parts: ["alerts"] },
    { value: "secrets", label: "Secrets" },
    { value: "data", label: "Storage", parts: ["history"] },
    { value: "address", label: "Address and domain" },
    { value: "devices", label: "Devices" },
    {
      value: "advanced",
      label: "Advanced",
      parts: ["network", "work", "tokens", "changes", "developer"],
    },
  ];

  const requested = $derived(route().query["tab"] ?? "");
  const tab = $derived(
    TABS.find(({ value, parts }) => value === requested || parts?.includes(requested)) ?? TABS[0],
  );
  const search = $derived(route().query["q"] ?? "");
  const terms = $derived(search.toLowerCase().split(/\s+/u).filter(Boolean));

  $effect(() => settings.start());
  $effect(() => void loadSwitches());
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
            aria-current={value === tab.value && terms.length === 0 ? "true" : undefined}
          >
            {label}
          </a>
        </li>
      {/each}
    </ul>
  </div>
  <div class={["cards", { wide: tab.value === "advanced" }]}>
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
      <FoldedPart name="alerts" label="When Covey warns you"><LimitSettings /></FoldedPart>
    {:else if tab.value === "secrets"}
      <Secrets />
    {:else if tab.value === "address"}
      <AddressSettings />
    {:else if tab.value === "devices"}
      <DeviceSettings />
    {:else if tab.value === "data"}
      <Section title="Disk for snapshots" card><SnapshotDisk /></Section>
      <SettingList title="Space" filter={({ key }) => key === "content.quota"} />
      <FoldedPart name="history" label="Activity and logs">
        <SettingList
          title="How much Covey keeps"
          filter={({ topic, key }) => topic === "data" && key !== "content.quota"}
        />
      </FoldedPart>
    {:else if tab.value === "advanced"}
      <AdvancedSettings />
    {:else}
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
      <Section title="About" card>
        {#snippet tools()}<SupportReport />{/snippet}
        <p>Covey {cluster.status?.version}, under the Apache-2.0 or MIT license.</p>
      </Section>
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
