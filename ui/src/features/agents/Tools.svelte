<!-- @component Tools of an MCP server, with a form for the chosen tool. -->
<script lang="ts">
  import SelectField from "$design/SelectField.svelte";
  import { readAgentTools } from "$lib/state/commands";
  import { repeat } from "$lib/state/repeat";

  import CallForm from "./CallForm.svelte";

  type Props = { name: string; running: boolean; nodeName: (id: string) => string };
  const { name, running, nodeName }: Props = $props();

  const NO_TOOLS_TEXT = "No tools yet. They appear once the server has started.";
  /** Polling interval, long enough for a newly started server to list its tools. */
  const POLL_MS = 5_000;

  let toolsResult = $state.raw<Awaited<ReturnType<typeof readAgentTools>>>();
  let chosenName = $state("");

  const tools = $derived(toolsResult?.ok ? toolsResult.value : []);
  const tool = $derived(tools.find(({ name }) => name === chosenName) ?? tools[0]);
  const options = $derived(
    Object.fromEntries(tools.map(({ name, title }) => [name, { label: title ?? name }])),
  );

  $effect(() => {
    const agent = name;
    return repeat(
      POLL_MS,
      () => readAgentTools(agent),
      (result) => {
        // A failed poll must not discard the form that the user is filling in.
        if (result.ok || !toolsResult?.ok) toolsResult = result;
      },
    );
  });
</script>

{#if tool}
  <SelectField
    label="Tool"
    hint={tool.description}
    {options}
    bind:value={() => tool.name, (name) => (chosenName = name)}
  />
  {#key tool.name}
    <CallForm
      agent={tool.agent}
      method={tool.name}
      schema={tool.schema}
      action="Run"
      {running}
      {nodeName}
    />
  {/key}
{:else}
  <p class="quiet" role="status">
    {toolsResult === undefined ? "Loading…" : toolsResult.ok ? NO_TOOLS_TEXT : toolsResult.text}
  </p>
{/if}
