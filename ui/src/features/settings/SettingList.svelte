<!-- @component Card with the settings that `filter` selects. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import type { SettingView } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { pageHref } from "$lib/state/route.svelte";
  import { settings } from "$lib/state/settings.svelte";

  import SettingRow from "./SettingRow.svelte";

  type Props = { title: string; filter: (setting: SettingView) => boolean };
  const { title, filter }: Props = $props();

  /** Kinds of settings that their topic shows in a form of their own. */
  const OWN_FORMS = ["alert_rules", "alert_targets", "mail_server"];

  const rows = $derived(settings.view?.settings.filter(filter));
</script>

<Section {title} card>
  {#if rows === undefined}
    <p class="quiet" role="status">{settings.fault ?? "Loading…"}</p>
  {:else if rows.length === 0}
    <p class="quiet" role="status">No matching settings.</p>
  {:else}
    {#if settings.fault}<p role="status">These values may be out of date. {settings.fault}</p>{/if}
    <ul>
      {#each rows as setting (setting.key)}
        {#if OWN_FORMS.includes(setting.kind.kind)}
          <li><a href={pageHref("settings", { tab: setting.topic })}>{setting.title}</a></li>
        {:else}
          <SettingRow {setting} reason={adminReason()} />
        {/if}
      {/each}
    </ul>
  {/if}
</Section>

<style>
  ul {
    margin-bottom: calc(-1 * var(--space-3));
  }

  li {
    padding: var(--space-3) 0;
    border-top: var(--border-thin) solid var(--color-line);
  }
</style>
