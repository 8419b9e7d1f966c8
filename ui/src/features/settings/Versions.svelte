<!-- @component History of the settings, newest first, with the action to roll back. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import { describeEdit, describeChangeKind, formatTarget } from "$lib/format/setting";
  import { commandLineOf } from "$lib/format/shell";
  import { ago, formatDateTime } from "$lib/format/time";
  import type { SettingsVersionView } from "$lib/ipc/bindings";
  import { settings } from "$lib/state/settings.svelte";

  type Props = {
    /** The newest first. */
    versions: readonly SettingsVersionView[];
    now: number;
    nodeName: (id: string) => string;
    reason: string | null;
    onrollback: (to: number) => unknown;
  };
  const { versions, now, nodeName, reason, onrollback }: Props = $props();

  /** Maximum number of edits shown for one version. */
  const MAX_EDITS = 6;
</script>

{#if versions.length === 0}
  <p class="quiet">No changes yet. Every change is listed here and can be reverted.</p>
{:else}
  <ol>
    {#each versions as { version, by, at, kind, edits }, index (version)}
      <li>
        <div class="head">
          <span>
            <strong>Version {version}</strong> ·
            {describeChangeKind(kind)} by {nodeName(by)}
            <time class="quiet" title={formatDateTime(at)}>{ago(at, now)}</time>
          </span>
          {#if index > 0}
            <Confirm
              action="Roll back"
              sentence="Restores all settings from version {version}. You can undo this."
              {reason}
              line={commandLineOf("setting.roll_back", version)}
              onconfirm={() => onrollback(version)}
            >
              Roll back…
            </Confirm>
          {:else}
            <span class="quiet">Current</span>
          {/if}
        </div>
        {#each edits.slice(0, MAX_EDITS) as edit (JSON.stringify([edit.key, edit.target]))}
          <p class="edit">
            {settings.get(edit.key)?.title ?? edit.key}:
            {describeEdit(edit, settings.get(edit.key)?.kind)}
            <span class="quiet">{formatTarget(edit.target, nodeName)}</span>
          </p>
        {/each}
        {#if edits.length > MAX_EDITS}<p class="quiet edit">
            and {edits.length - MAX_EDITS} more
          </p>{/if}
      </li>
    {/each}
  </ol>
{/if}

<style>
  ol {
    display: grid;
  }

  li {
    padding: var(--space-2) 0;
    border-top: var(--border-thin) solid var(--color-line);
  }

  .head {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-3);
    min-height: var(--size-control-small);
  }

  strong {
    font-weight: var(--weight-strong);
  }

  time {
    white-space: nowrap;
  }

  .edit {
    padding-left: var(--space-4);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
</style>
