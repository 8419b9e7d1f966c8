<!-- @component Limits beyond which a value is a problem. A part of the page Settings. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import OwnRules from "$features/problems/OwnRules.svelte";
  import SettingList from "$features/settings/SettingList.svelte";
  import { adminReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { limits } from "$lib/state/problems.svelte";
  import { settings } from "$lib/state/settings.svelte";

  const version = $derived(settings.view?.version);

  /**
   * Names that an alert rule can refer to. A rule cannot contain a name with a space, so such a
   * computer is listed by the prefix of its id.
   */
  const names = $derived({
    agent: cluster.agents.map(({ id }) => id),
    node: cluster.nodes.map(({ id, name }) => (/\s/u.test(name) ? id.slice(0, 8) : name)),
  });

  // An undo or a change on another computer may alter the rules.
  $effect(() => {
    if (version !== undefined) void limits.loadRules();
  });
</script>

<p class="quiet">When a value passes its limit, Covey shows a problem on Home and notifies you.</p>
<Section title="Your own rules" card>
  <OwnRules
    rules={limits.rules}
    {names}
    reason={adminReason()}
    onchange={(edit) => limits.change(edit)}
  />
</Section>
<SettingList
  title="Built-in limits"
  filter={({ topic, kind }) => topic === "alerts" && kind.kind !== "alert_rules"}
/>
