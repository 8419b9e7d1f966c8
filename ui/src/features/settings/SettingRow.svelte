<!-- @component One setting: value, source, and a form to change it. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { ago, moment } from "$lib/format/time";
  import { LAYERS } from "$lib/format/setting";
  import type { SettingView } from "$lib/ipc/bindings";

  import ChangeForm, { type Onset } from "./ChangeForm.svelte";

  type Props = {
    setting: SettingView;
    now: number;
    nodes: readonly { id: string; name: string; this: boolean }[];
    reason: string | null;
    onset: Onset;
  };
  const { setting, now, nodes, reason, onset }: Props = $props();

  let open = $state(false);
  const last = $derived(setting.layers.at(-1));
  const name = (id: string) => nodes.find((node) => node.id === id)?.name ?? id.slice(0, 8);
  const others = $derived(
    setting.nodes.filter(({ node }) => !nodes.some((n) => n.this && n.id === node)),
  );
</script>

<li data-key={setting.key} data-layer={setting.layer}>
  <div class="line">
    <div class="what">
      <code class="key">{setting.key}</code>
      <p class="quiet">{setting.description}</p>
    </div>
    <div class="value">
      <code>{setting.value}</code>
      <p class="quiet from">
        {LAYERS[setting.layer]}{#if last?.by && last.at !== null}, by {name(last.by)}
          <time title={moment(last.at)}>{ago(last.at, now)}</time>{/if}
      </p>
      {#each others as other (other.node)}
        <p class="quiet from"><code>{other.value}</code> on {name(other.node ?? "")}</p>
      {/each}
    </div>
    <Button
      small
      aria-expanded={open}
      aria-label="Change {setting.key}"
      onclick={() => (open = !open)}
    >
      {open ? "Close" : "Change"}
    </Button>
  </div>
  {#if open}
    <ChangeForm {setting} {nodes} {reason} {onset} onclose={() => (open = false)} />
  {/if}
</li>

<style>
  li {
    padding: var(--space-2) 0;
    border-top: var(--border-thin) solid var(--color-line);
  }

  .line {
    display: grid;
    grid-template-columns: minmax(0, 3fr) minmax(0, 2fr) auto;
    gap: var(--space-3);
    align-items: start;
  }

  .key {
    font-weight: var(--weight-medium);
    overflow-wrap: anywhere;
  }

  .quiet {
    font-size: var(--text-small);
  }

  @media (width < 700px) {
    .line {
      grid-template-columns: minmax(0, 1fr) auto;
    }

    .what {
      grid-column: 1 / -1;
    }
  }
</style>
