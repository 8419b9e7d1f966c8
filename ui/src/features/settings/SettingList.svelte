<!-- @component All settings, with a text filter. -->
<script lang="ts">
  import Field from "$design/Field.svelte";
  import type { SettingsView } from "$lib/ipc/bindings";
  import { route, setQuery } from "$lib/state/route.svelte";

  import type { Onset } from "./ChangeForm.svelte";
  import SettingRow from "./SettingRow.svelte";

  type Props = {
    view: SettingsView;
    now: number;
    nodes: readonly { id: string; name: string; this: boolean }[];
    reason: string | null;
    onset: Onset;
  };
  const { view, now, nodes, reason, onset }: Props = $props();

  const text = $derived(route().query["q"] ?? "");
  const matchingSettings = $derived.by(() => {
    const terms = text.toLowerCase().split(/\s+/u).filter(Boolean);
    return view.settings.filter(({ key, description }) => {
      const searchText = `${key} ${description}`.toLowerCase();
      return terms.every((term) => searchText.includes(term));
    });
  });
</script>

<Field label="Search" hint="Changes apply immediately.">
  {#snippet children({ id, describedby })}
    <input
      {id}
      aria-describedby={describedby}
      data-filter
      type="search"
      placeholder="invite, log, voters…"
      value={text}
      oninput={(event) => setQuery({ q: event.currentTarget.value })}
      autocomplete="off"
      spellcheck="false"
    />
  {/snippet}
</Field>
{#if matchingSettings.length === 0}
  <p class="quiet none" role="status">No matching settings.</p>
{:else}
  <ul>
    {#each matchingSettings as setting (setting.key)}
      <SettingRow {setting} {now} {nodes} {reason} {onset} />
    {/each}
  </ul>
{/if}
{#each view.unknown as { key, value } (JSON.stringify([key, value]))}
  <p class="quiet">
    <code>{key}</code> is <code>{value}</code>, set by a newer version. It has no effect here.
  </p>
{/each}

<style>
  ul,
  .none {
    margin-top: var(--space-3);
  }
</style>
