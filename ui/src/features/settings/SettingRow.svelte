<!-- @component One setting: value, source, and a form to change it. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { ago, formatDateTime } from "$lib/format/time";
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
  const effectiveLayer = $derived(setting.layers.at(-1));
  const nodeName = (id: string) => nodes.find((node) => node.id === id)?.name ?? id.slice(0, 8);
  const otherNodeValues = $derived(
    setting.nodes.filter(({ node }) => !nodes.some((member) => member.this && member.id === node)),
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
        {LAYERS[setting.layer]}{#if effectiveLayer?.by && effectiveLayer.at !== null}, by {nodeName(
            effectiveLayer.by,
          )}
          <time title={formatDateTime(effectiveLayer.at)}>{ago(effectiveLayer.at, now)}</time>{/if}
      </p>
      {#each otherNodeValues as nodeValue (nodeValue.node)}
        <p class="quiet from"><code>{nodeValue.value}</code> on {nodeName(nodeValue.node ?? "")}</p>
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
