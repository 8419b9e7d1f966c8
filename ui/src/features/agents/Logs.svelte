<!--
  @component
  Live log of an agent on all computers, with a search in the retained lines, a choice of run and a
  download. Follows the end until the user scrolls up.
-->
<script lang="ts">
  import { onMount } from "svelte";

  import { plainText } from "$design/ansi";
  import AnsiText from "$design/AnsiText.svelte";
  import Button from "$design/Button.svelte";
  import LogPane from "$design/LogPane.svelte";
  import type { LogLine } from "$lib/ipc/bindings";
  import { pluralize } from "$lib/format/number";
  import { formatDateTime, timeOfDay } from "$lib/format/time";
  import { readLogs } from "$lib/state/commands";
  import { isStart, positionOf, readRuns, readWholeLog } from "$lib/state/logs";
  import { privateSentence } from "$lib/state/privacy";
  import { route } from "$lib/state/route.svelte";
  import { saveFile } from "$lib/state/save";
  import { Topic } from "$lib/state/topic.svelte";

  type Props = {
    name: string;
    /** False for a program whose whole output is its log. */
    hasMessages: boolean;
    nodeName: (id: string) => string;
  };
  const { name, hasMessages, nodeName }: Props = $props();

  /** Number of lines per request, and in the live log. The nodes retain more. */
  const PAGE_LINES = 500;

  // The parent creates a new component for each agent, so `name` never changes.
  // svelte-ignore state_referenced_locally
  const topic = new Topic("logs", { name }, { maxRows: PAGE_LINES });
  let following = $state(true);
  const firstSearch = route().query["search"] ?? "";
  let search = $state(firstSearch);
  /** Search results or older lines; undefined shows the live log. */
  let fetchedLines = $state.raw<readonly LogLine[]>();
  /** True if no older line exists. */
  let hasOldestLine = $state(false);
  let fault = $state<string>();
  /** Number of the latest request. Responses to earlier requests are discarded. */
  let latestRequest = 0;
  /** First line of each run, the oldest first. */
  let runs = $state.raw<readonly LogLine[]>([]);
  /** Start of the chosen run, and of the run after it; undefined shows all runs. */
  let run = $state.raw<{ start: LogLine; next: LogLine | undefined }>();
  let isDownloading = $state(false);

  const lines = $derived<readonly LogLine[]>(
    (fetchedLines ?? topic.rows).filter(
      ({ at }) => run === undefined || (at >= run.start.at && at < (run.next?.at ?? Infinity)),
    ),
  );
  const latestStart = $derived(topic.rows.findLast(isStart)?.seq);
  const nodeCount = $derived(new Set(lines.map(({ node }) => node)).size);

  $effect(() => topic.start());
  onMount(() => {
    if (firstSearch !== "") void read([]);
  });
  $effect(() => {
    void latestStart;
    if (topic.loaded) void readRuns(name).then((starts) => (runs = starts));
  });

  /** Reads the newest matching lines or, if `shownLines` has any, the page before them. */
  async function read(shownLines: readonly LogLine[]) {
    const request = (latestRequest += 1);
    const before = shownLines[0] ?? run?.next;
    const result = await readLogs({
      name,
      lines: PAGE_LINES,
      ...(search === "" ? {} : { search }),
      ...(before && { before: positionOf(before) }),
    });
    if (request !== latestRequest) return;
    if (!result.ok) {
      fault = result.text;
      return;
    }
    const page = result.value;
    fault = describeSilence(page.silent);
    hasOldestLine = page.lines.length < PAGE_LINES;
    fetchedLines = [...page.lines, ...shownLines];
  }

  const describeSilence = (nodes: readonly string[]) =>
    nodes.length === 0
      ? undefined
      : `No answer from ${nodes.map(nodeName).join(", ")}: lines may be missing.`;
  const repetitions = ({ times }: LogLine) => (times > 1 ? `  (${pluralize(times, "time")})` : "");

  function chooseRun(seq: string) {
    const index = runs.findIndex((start) => String(start.seq) === seq);
    const start = runs[index];
    showLatest();
    run = start && { start, next: runs[index + 1] };
    if (run?.next) void read([]);
  }

  async function download() {
    isDownloading = true;
    const result = await readWholeLog(name);
    isDownloading = false;
    fault = result.ok ? describeSilence(result.value.silent) : result.text;
    if (!result.ok) return;
    const textOf = (line: LogLine) =>
      `${new Date(line.at).toISOString()} ${plainText(line.text)}${repetitions(line)}\n`;
    saveFile(`${name}.log`, result.value.lines.map(textOf).join(""), "text/plain");
  }

  function showLatest() {
    latestRequest += 1;
    run = undefined;
    search = "";
    fetchedLines = undefined;
    hasOldestLine = false;
    fault = undefined;
    following = true;
  }
</script>

{#if topic.isRefused}
  <p class="quiet">{privateSentence("its log")}</p>
{:else if topic.loaded && topic.rows.length === 0 && fetchedLines === undefined}
  <p class="quiet">
    No logs yet. {hasMessages ? "Programs log to standard error." : ""}
  </p>
{:else}
  <form
    role="search"
    onsubmit={(event) => {
      event.preventDefault();
      if (search === "") chooseRun(String(run?.start.seq));
      else void read([]);
    }}
  >
    <input
      type="search"
      aria-label="Search the log of {name}"
      placeholder="Search"
      bind:value={search}
      autocomplete="off"
      spellcheck="false"
    />
    {#if runs.length > 1}
      <select
        aria-label="Run"
        value={String(run?.start.seq ?? "")}
        onchange={(event) => chooseRun(event.currentTarget.value)}
      >
        <option value="">All runs</option>
        {#each runs.toReversed() as { seq, at, node } (seq)}
          <option value={String(seq)}>
            {formatDateTime(at)}{node === null ? "" : ` on ${nodeName(node)}`}
          </option>
        {/each}
      </select>
    {/if}
    {#if fetchedLines}<Button small look="ghost" onclick={showLatest}>Show latest</Button>{/if}
    <Button small reason={isDownloading ? "Loading the log…" : null} onclick={download}>
      Download
    </Button>
  </form>
  {#if fault ?? topic.fault}<p class="quiet">{fault ?? topic.fault}</p>{/if}
  {#if fetchedLines && lines.length === 0}<p class="quiet">No line contains this text.</p>{/if}
  <LogPane label="Log of {name}" {lines} bind:following>
    {#if lines.length >= PAGE_LINES && !hasOldestLine}
      <Button small look="ghost" onclick={() => void read(lines)}>Earlier lines</Button>
    {/if}
    {#each lines as line, i ([line.at, line.node, line.seq].join("-"))}
      {#if nodeCount > 1 && line.node !== null && line.node !== lines[i - 1]?.node}
        <p class="place">{nodeName(line.node)}</p>
      {/if}
      <p class={["line", line.stream]}>
        <time title={formatDateTime(line.at)}>{timeOfDay(line.at)}</time><span>
          <AnsiText text={line.text} />{repetitions(line)}
        </span>
      </p>
    {/each}
  </LogPane>
{/if}

<style>
  form {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
    margin-bottom: var(--space-2);
  }

  input,
  select {
    min-width: 0;
    height: var(--size-control-small);
    padding: 0 var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
  }

  select {
    width: auto;
    max-width: 100%;
  }

  input {
    flex: 1 1 var(--size-field-small);
  }

  input::placeholder {
    color: var(--color-text-quiet);
  }

  .place {
    margin-top: var(--space-1);
    border-bottom: var(--border-thin) solid var(--color-line-strong);
    font-size: var(--text-small);
    font-weight: var(--weight-medium);
  }

  .line {
    display: flex;
    gap: var(--space-3);
    font: var(--weight-normal) var(--text-tiny) / var(--line-tight) var(--font-code);
    font-variant-ligatures: none;
  }

  .host span {
    color: var(--color-text-quiet);
    font-style: italic;
  }

  time {
    flex: none;
    color: var(--color-text-quiet);
  }

  span {
    min-width: 0;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
