<!-- @component One setting: its value for all computers, and the values of single computers. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { describeValue, type Target } from "$lib/format/setting";
  import type { SettingView } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";
  import { Place } from "$lib/state/place";
  import { settings } from "$lib/state/settings.svelte";

  import SettingControl from "./SettingControl.svelte";

  type Props = { setting: SettingView; reason: string | null };
  const { setting, reason }: Props = $props();
  const id = $props.id();

  /** Value that the user entered; undefined while the control shows the saved value. */
  let draft = $state<string>();
  /** `cluster`, `here` (this computer, until restart), or the id of a computer. */
  let scope = $state("cluster");
  let fault = $state<string>();
  /** True if the last change failed for lack of a majority or a leader. */
  let canQueue = $state(false);
  let busy = false;

  const valueIn = (name: string) => setting.layers.find(({ layer }) => layer === name)?.value;
  const shared = $derived(valueIn("cluster") ?? setting.default);
  const target = $derived<Target>(
    scope === "cluster" || scope === "here" ? scope : { node: scope },
  );
  const saveReason = $derived(scope === "here" ? null : reason);
  /** Values that differ from the shared value. A value of the file cannot be removed here. */
  const exceptions = $derived.by(() => {
    const rows: { place: string; value: string; target?: Target }[] = setting.nodes.flatMap(
      ({ node, value }) => (node ? { place: cluster.nodeName(node), value, target: { node } } : []),
    );
    const [runtime, file] = [valueIn("runtime"), valueIn("file")];
    if (runtime !== undefined)
      rows.push({ place: "this computer, until Covey restarts", value: runtime, target: "here" });
    if (file !== undefined && setting.layer === "file")
      rows.push({ place: "this computer, from its configuration file", value: file });
    return rows;
  });

  function close() {
    [draft, fault, canQueue, scope] = [undefined, undefined, false, "cluster"];
  }

  async function save(where: Target, value: string | null, queue = false) {
    if (busy) return;

    const place = new Place(() => [draft, scope]);
    busy = true;
    const result = await settings.set(setting.key, where, value, queue);
    busy = false;

    if (result.ok) {
      [fault, canQueue] = [undefined, false];
      if (place.hasSameInput()) close();
      return;
    }

    fault = result.text;
    canQueue = value !== null && ["no_quorum", "no_leader"].includes(result.fault.code);
  }
</script>

<li data-key={setting.key} data-layer={setting.layer}>
  <form
    novalidate
    onsubmit={(event) => {
      event.preventDefault();
      if (saveReason === null && draft !== undefined) void save(target, draft);
    }}
  >
    <div>
      <label for={id}>{setting.title}</label>
      <p id="{id}-hint" class="quiet small">{setting.description.replaceAll("`", "")}</p>
    </div>
    <SettingControl
      {id}
      {setting}
      invalid={fault !== undefined}
      bind:value={() => draft ?? shared, (value) => (draft = value)}
    />
    {#if draft !== undefined}
      <div class="line">
        {#if setting.scope === "node"}
          <select aria-label="Applies to" bind:value={scope}>
            <option value="cluster">On all computers</option>
            {#each cluster.nodes as node (node.id)}
              <option value={node.id}>Only on {node.name}</option>
            {/each}
            <option value="here">On this computer, until Covey restarts</option>
          </select>
        {/if}
        <Button small onclick={close}>Cancel</Button>
        {#if canQueue}
          <Button
            small
            {reason}
            title="Applied once enough computers are on, within 10 minutes"
            onclick={() => save(target, draft ?? shared, true)}
          >
            Queue change
          </Button>
        {/if}
        <Button small type="submit" look="primary" reason={saveReason}>Save</Button>
      </div>
    {:else if valueIn("cluster") !== undefined}
      <p class="line small">
        <span class="quiet">Default: {describeValue(setting.kind, setting.default)}</span>
        <Button
          small
          look="ghost"
          {reason}
          aria-label="Reset {setting.title}"
          onclick={() => save("cluster", null)}
        >
          Reset
        </Button>
      </p>
    {/if}
    {#each exceptions as { place, value, target: where }, index (index)}
      <p class="line small">
        <span>{describeValue(setting.kind, value)} on {place}</span>
        {#if where}
          <Button
            small
            look="ghost"
            reason={where === "here" ? null : reason}
            aria-label="Reset {setting.title} on {place}"
            onclick={() => save(where, null)}
          >
            Reset
          </Button>
        {/if}
      </p>
    {/each}
    {#if fault}<p class="line small fault" role="alert">{fault}</p>{/if}
  </form>
</li>

<style>
  li {
    padding: var(--space-3) 0;
    border-top: var(--border-thin) solid var(--color-line);
  }

  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr) var(--size-card);
    align-items: center;
    gap: var(--space-1) var(--space-6);
  }

  label {
    font-weight: var(--weight-medium);
  }

  .small {
    font-size: var(--text-small);
  }

  .line {
    display: flex;
    flex-wrap: wrap;
    grid-column: 1 / -1;
    align-items: center;
    justify-content: flex-end;
    gap: var(--space-2);
  }

  .fault {
    color: var(--color-text-bad);
  }

  select {
    max-width: 100%;
    height: var(--size-control-small);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
  }

  @media (width < 640px) {
    form {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
