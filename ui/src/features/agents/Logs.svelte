<!--
  @component
  Live log of an agent on all computers, with a search in the retained lines. Follows the end until
  the user scrolls up.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import LogPane from "$design/LogPane.svelte";
  import type { LogLine } from "$lib/ipc/bindings";
  import { pluralize } from "$lib/format/number";
  import { formatDateTime, timeOfDay } from "$lib/format/time";
  import { readLogs } from "$lib/state/commands";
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
  let search = $state("");
  /** Search results or older lines; undefined shows the live log. */
  let fetchedLines = $state.raw<readonly LogLine[]>();
  /** True if no older line exists. */
  let hasOldestLine = $state(false);
  let fault = $state<string>();
  /** Number of the latest request. Responses to earlier requests are discarded. */
  let latestRequest = 0;

  const lines = $derived<readonly LogLine[]>(fetchedLines ?? topic.rows);
  const nodeCount = $derived(new Set(lines.map(({ node }) => node)).size);

  $effect(() => topic.start());

  /** Reads the newest matching lines or, if `shownLines` has any, the page before them. */
  async function read(shownLines: readonly LogLine[]) {
    const request = (latestRequest += 1);
    const [first] = shownLines;
    const result = await readLogs({
      name,
      lines: PAGE_LINES,
      ...(search === "" ? {} : { search }),
      ...(first && { before: { at: first.at, node: first.node, seq: first.seq } }),
    });
    if (request !== latestRequest) return;
    if (!result.ok) {
      fault = result.text;
      return;
    }
    const page = result.value;
    const silentNodes = page.silent.map(nodeName).join(", ");
    fault = silentNodes === "" ? undefined : `No answer from ${silentNodes}: lines may be missing.`;
    hasOldestLine = page.lines.length < PAGE_LINES;
    fetchedLines = [...page.lines, ...shownLines];
  }

  function showLatest() {
    latestRequest += 1;
    search = "";
    fetchedLines = undefined;
    hasOldestLine = false;
    fault = undefined;
    following = true;
  }
</script>

{#if topic.loaded && topic.rows.length === 0 && fetchedLines === undefined}
  <p class="quiet">
    No logs yet. {hasMessages ? "Programs log to standard error." : ""}
  </p>
{:else}
  <form
    role="search"
    onsubmit={(event) => {
      event.preventDefault();
      if (search === "") showLatest();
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
    {#if fetchedLines}<Button small look="ghost" onclick={showLatest}>Show latest</Button>{/if}
  </form>
  {#if fault ?? topic.fault}<p class="quiet">{fault ?? topic.fault}</p>{/if}
  {#if fetchedLines?.length === 0}<p class="quiet">No line contains this text.</p>{/if}
  <LogPane label="Log of {name}" {lines} bind:following>
    {#if lines.length >= PAGE_LINES && !hasOldestLine}
      <Button small look="ghost" onclick={() => void read(lines)}>Earlier lines</Button>
    {/if}
    {#each lines as line, i ([line.at, line.node, line.seq].join("-"))}
      {#if nodeCount > 1 && line.node !== null && line.node !== lines[i - 1]?.node}
        <p class="place">{nodeName(line.node)}</p>
      {/if}
      <p class={["line", line.stream]}>
        <time title={formatDateTime(line.at)}>{timeOfDay(line.at)}</time><span
          >{line.text}{line.times > 1 ? `  (${pluralize(line.times, "time")})` : ""}</span
        >
      </p>
    {/each}
  </LogPane>
{/if}

<style>
  form {
    display: flex;
    gap: var(--space-2);
    margin-bottom: var(--space-2);
  }

  input {
    flex: 1;
    min-width: 0;
    height: var(--size-control-small);
    padding: 0 var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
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
