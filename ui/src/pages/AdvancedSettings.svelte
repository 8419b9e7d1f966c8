<!-- @component Settings and tools that a household seldom needs. A part of the page Settings. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import AccessToken from "$features/settings/AccessToken.svelte";
  import FoldedPart from "$features/settings/FoldedPart.svelte";
  import MetricsToken from "$features/settings/MetricsToken.svelte";
  import SettingList from "$features/settings/SettingList.svelte";

  import DeveloperTools from "./DeveloperTools.svelte";
  import SettingsHistory from "./SettingsHistory.svelte";
</script>

<FoldedPart name="network" label="Network">
  <SettingList title="Network settings" filter={({ topic }) => topic === "network"} />
</FoldedPart>
<FoldedPart name="work" label="Distribution of work">
  <SettingList
    title="Limits and shares"
    filter={({ topic, key }) => topic === "general" && key !== "cluster.name"}
  />
</FoldedPart>
<FoldedPart name="tokens" label="Access token and Prometheus">
  <Section title="Access token" card><AccessToken /></Section>
  <Section title="Prometheus" card><MetricsToken /></Section>
</FoldedPart>
<FoldedPart name="changes" label="Changes"><SettingsHistory /></FoldedPart>
<FoldedPart name="developer" label="Developer tools">
  <DeveloperTools />
  <SettingList title="Advanced settings" filter={({ topic }) => topic === "developer"} />
</FoldedPart>
