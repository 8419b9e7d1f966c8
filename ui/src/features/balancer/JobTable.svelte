<!-- @component The newest jobs with their computers and exit codes, and the output of one. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import { shellQuote } from "$lib/format/shell";
  import { exitLabel, jobStatus } from "$lib/format/task";
  import { span } from "$lib/format/time";
  import type { JobOutputView, JobView } from "$lib/ipc/bindings";

  type Props = {
    jobs: readonly JobView[];
    /** Job whose output is shown. */
    shown: number | null;
    output: JobOutputView | undefined;
    nodeName: (id: string) => string;
    /** Reason why jobs cannot be cancelled. */
    reason: string | null;
    onshow: (job: number | null) => unknown;
    oncancel: (job: number) => unknown;
  };
  const { jobs, shown, output, nodeName, reason, onshow, oncancel }: Props = $props();

  const commandOf = (job: JobView) => job.spec.command.map(shellQuote).join(" ");

  /** Duration so far, and the timeout of a job that has not ended. */
  function durationOf({ state, spec, result, elapsed_ms }: JobView): string {
    const elapsed = span(result?.took_ms ?? elapsed_ms);
    return state === "running" && spec.timeout_ms
      ? `${elapsed} of ${span(spec.timeout_ms)}`
      : elapsed;
  }
</script>

<Table dense label="Recent jobs">
  <thead>
    <tr>
      <th scope="col" class="slim">Job</th>
      <th scope="col" class="wide">Command</th>
      <th scope="col">State</th>
      <th scope="col" class="roomy">Computer</th>
      <th scope="col" class="number slim">Exit code</th>
      <th scope="col" class="number roomy">Duration</th>
      <th scope="col" class="actions"><span class="unseen">Actions</span></th>
    </tr>
  </thead>
  <tbody>
    {#each jobs as job (job.job)}
      <tr data-state={job.state} aria-selected={job.job === shown}>
        <th scope="row">{job.job}</th>
        <td title={commandOf(job)}>{commandOf(job)}</td>
        <td title={job.reason}><StatusMark {...jobStatus(job)} /></td>
        <td class="roomy">{job.node === undefined ? "–" : nodeName(job.node)}</td>
        <td class="number">{exitLabel(job.result?.exit)}</td>
        <td class="number roomy">{durationOf(job)}</td>
        <td>
          <Button
            small
            aria-label="Output of job {job.job}"
            aria-pressed={job.job === shown}
            onclick={() => onshow(job.job === shown ? null : job.job)}>Output</Button
          >
          {#if job.state === "queued" || job.state === "running"}
            <Button
              small
              {reason}
              aria-label="Cancel job {job.job}"
              onclick={() => oncancel(job.job)}>Cancel</Button
            >
          {/if}
        </td>
      </tr>
    {/each}
  </tbody>
</Table>

{#if shown !== null}
  <!-- A region that scrolls must be reachable by keyboard. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <pre tabindex="0" role="group" aria-label="Output of job {shown}">{output === undefined
      ? "Loading…"
      : output.text === ""
        ? "No output."
        : output.text}</pre>
{/if}

<style>
  .slim {
    width: 9%;
  }

  .wide {
    width: 32%;
  }

  .actions {
    width: 20%;
  }

  pre {
    max-height: var(--size-pane);
    margin-top: var(--space-2);
    padding: var(--space-2) var(--space-3);
    overflow: auto;
    border-radius: var(--radius-small);
    background: var(--color-sunken);
    line-height: var(--line-tight);
    white-space: pre-wrap;
  }

  @media (width < 560px) {
    .slim {
      width: 14%;
    }

    .actions {
      width: 32%;
    }
  }
</style>
