<!-- @component Tools of an MCP server, with a form for the chosen tool. -->
<script lang="ts">
  import SelectField from "$design/SelectField.svelte";
  import { readAgentTools } from "$lib/state/commands";
  import { repeat } from "$lib/state/repeat";

  import ToolForm from "./ToolForm.svelte";

  type Props = { name: string; running: boolean; nodeName: (id: string) => string };
  const { name, running, nodeName }: Props = $props();

  const NONE = "No tools yet. They appear once the server has started.";
  /** Polling interval: a new server has listed its tools by then. */
  const POLL_MS = 5_000;

  let read = $state.raw<Awaited<ReturnType<typeof readAgentTools>>>();
  let chosen = $state("");

  const tools = $derived(read?.ok ? read.value : []);
  const tool = $derived(tools.find(({ name }) => name === chosen) ?? tools[0]);
  const options = $derived(
    Object.fromEntries(tools.map(({ name, title }) => [name, { label: title ?? name }])),
  );

  $effect(() => {
    const agent = name;
    return repeat(
      POLL_MS,
      () => readAgentTools(agent),
      (answer) => {
        // A failed poll must not discard the form that the user is filling in.
        if (answer.ok || !read?.ok) read = answer;
      },
    );
  });
</script>

{#if tool}
  <SelectField
    label="Tool"
    hint={tool.description}
    {options}
    bind:value={() => tool.name, (name) => (chosen = name)}
  />
  {#key tool.name}<ToolForm {tool} {running} {nodeName} />{/key}
{:else}
  <p class="quiet" role="status">
    {read === undefined ? "Loading…" : read.ok ? NONE : read.text}
  </p>
{/if}
