<!-- @component State of the cluster's backup, with the progress of a backup or a check. -->
<script lang="ts">
  import Bar from "$design/Bar.svelte";
  import Button from "$design/Button.svelte";
  import Verdict from "$design/Verdict.svelte";
  import { clusterStanding, describeAmounts, describeStep } from "$lib/format/backup";
  import { ago } from "$lib/format/time";
  import type { BackupView } from "$lib/ipc/bindings";
  import { cancelBackup, startBackup } from "$lib/state/backup.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";

  import Buttons from "./Buttons.svelte";
  import Notes from "./Notes.svelte";

  type Props = { view: BackupView; reason: string | null; onbrowse: () => void };
  const { view, reason, onbrowse }: Props = $props();

  const progress = $derived(view.progress);
</script>

<Verdict
  {...clusterStanding(view, now())}
  sentence={progress ? describeStep(progress) : view.summary}
>
  {#if progress}
    {#if progress.step === "agents" && progress.agents_total > 1}
      <Bar share={(100 * progress.agents_done) / progress.agents_total} />
    {/if}
    <p class="quiet number">
      Started {ago(progress.started, now())} on {cluster.nodeName(progress.node)}. {describeAmounts(
        progress,
      )}.
    </p>
  {/if}
  <Notes tone="bad" notes={[view.last_run?.error, view.last_check?.error]} />
  <Notes tone="warn" notes={view.warnings} />
  <Buttons>
    <Button
      look={progress ? "plain" : "primary"}
      {reason}
      onclick={progress ? cancelBackup : startBackup}
    >
      {progress ? "Cancel" : "Back up now"}
    </Button>
    <Button {reason} onclick={onbrowse}>Browse and restore…</Button>
  </Buttons>
</Verdict>
