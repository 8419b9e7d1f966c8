<!-- @component Line on Home that says when the next backup runs, and how the last one went. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { clusterStanding } from "$lib/format/backup";
  import { coarseSpan } from "$lib/format/time";
  import type { BackupView } from "$lib/ipc/bindings";
  import { backup } from "$lib/state/backup.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  function describeNext({ progress, next_run }: BackupView): string {
    if (progress !== null) return "Show progress";
    if (next_run === null || next_run <= now()) return "Show the backup";
    return `Next backup in ${coarseSpan(next_run - now())}`;
  }
</script>

{#if backup.view?.repository}
  <p>
    <a href={pageHref("backup")}>{describeNext(backup.view)}</a>
    <span class="quiet"><StatusMark {...clusterStanding(backup.view, now())} /></span>
  </p>
{/if}

<style>
  p {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    column-gap: var(--space-2);
  }

  p:not(:last-child) {
    margin-bottom: var(--space-2);
    padding-bottom: var(--space-2);
    border-bottom: var(--border-thin) solid var(--color-line);
  }

  a {
    color: inherit;
    font-weight: var(--weight-strong);
  }

  span {
    min-width: 0;
    font-size: var(--text-small);
  }
</style>
