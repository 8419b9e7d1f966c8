<!-- @component Form that connects an assistant: its scope, and then its configuration or its key. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Copy from "$design/Copy.svelte";
  import Segments from "$design/Segments.svelte";
  import TextField from "$design/TextField.svelte";
  import { type Assistant, ASSISTANTS, configurationOf, isEmptyScope } from "$lib/format/assistant";
  import type { McpScope } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { assistants } from "$lib/state/assistants.svelte";

  import NewKey from "./NewKey.svelte";
  import ScopeFields from "./ScopeFields.svelte";

  /** `server` is chosen at first. */
  type Props = { server?: string };
  const { server }: Props = $props();

  type Choice = Assistant | "http";
  const OPTIONS: readonly { value: Choice; label: string }[] = [
    ...Object.entries(ASSISTANTS).map(([value, { label }]) => ({ value: value as Choice, label })),
    { value: "http", label: "With a key" },
  ];
  const EMPTY_TEXT = "Choose at least one server, or access to Covey itself.";

  let scope = $state.raw<McpScope>({
    grants: untrack(() => (server === undefined ? [] : [{ agent: server, tool: null }])),
    all_servers: false,
    covey: "none",
    search: false,
    ask: [],
  });
  let choice = $state<Choice>("claude-code");
  let name = $state("");
  let created = $state.raw<{ name: string; secret: string }>();
  let fault = $state<string | null>(null);
  let busy = $state(false);

  const reason = $derived.by(() => {
    if (isEmptyScope(scope)) return EMPTY_TEXT;
    if (name.trim() === "") return "Enter a name.";
    return busy ? "In progress." : adminReason();
  });

  async function createKey(event: SubmitEvent) {
    event.preventDefault();
    if (reason !== null) return;
    const keyName = name.trim().toLowerCase().replaceAll(/\s+/gu, "-");
    busy = true;
    const result = await assistants.addKey(keyName, scope);
    busy = false;
    fault = result.ok ? null : result.text;
    if (result.ok) created = { name: keyName, secret: result.value.key };
  }
</script>

<div class="stack">
  {#if created !== undefined}
    <NewKey {...created} />
    <p><Button onclick={() => (created = undefined)}>Connect another assistant</Button></p>
  {:else}
    <ScopeFields bind:scope />
    <div>
      <Segments
        label="Assistant"
        options={OPTIONS}
        value={choice}
        onchange={(value) => (choice = value)}
      />
    </div>
    {#if choice === "http"}
      <form class="stack" onsubmit={createKey}>
        <TextField
          label="Name of the assistant"
          hint="For assistants that connect to an address. The key opens only the chosen tools."
          bind:value={name}
        />
        {#if fault !== null}<p class="fault" role="alert">{fault}</p>{/if}
        <p><Button type="submit" look="primary" {reason}>Create key</Button></p>
      </form>
    {:else if isEmptyScope(scope)}
      <p class="quiet" role="status">{EMPTY_TEXT}</p>
    {:else}
      {const text = $derived(configurationOf(choice, scope))}
      <div>
        <p class="place">
          <span class="quiet">{ASSISTANTS[choice].place}</span>
          <Copy {text} what="the configuration" label="Copy" />
        </p>
        <pre>{text}</pre>
      </div>
    {/if}
  {/if}
</div>

<style>
  .stack {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  .place {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
  }

  .fault {
    color: var(--color-text-bad);
  }

  pre {
    margin: var(--space-2) 0 0;
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-small);
    background: var(--color-sunken);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
