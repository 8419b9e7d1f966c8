<!-- @component Configuration snippets that give assistants the tools of all agents. -->
<script lang="ts">
  import Copy from "$design/Copy.svelte";
  import Segments from "$design/Segments.svelte";

  type Props = { name: string };
  const { name }: Props = $props();

  const SERVERS = { covey: { command: "covey", args: ["mcp"] } };
  const ASSISTANTS = {
    claude: {
      label: "Claude Code",
      place: "Command for a terminal",
      text: "claude mcp add covey -- covey mcp",
    },
    cursor: {
      label: "Cursor",
      place: "File ~/.cursor/mcp.json",
      text: JSON.stringify({ mcpServers: SERVERS }, null, 2),
    },
    code: {
      label: "VS Code",
      place: "File mcp.json, opened by the command “MCP: Open User Configuration”",
      text: JSON.stringify({ servers: SERVERS }, null, 2),
    },
  };
  const options = Object.entries(ASSISTANTS).map(([value, { label }]) => ({
    value: value as keyof typeof ASSISTANTS,
    label,
  }));

  let selectedKey = $state<keyof typeof ASSISTANTS>("claude");
  const assistant = $derived(ASSISTANTS[selectedKey]);
</script>

<Segments
  label="Assistant"
  {options}
  value={selectedKey}
  onchange={(value) => (selectedKey = value)}
/>
<p class="place">
  <span class="quiet">{assistant.place}</span>
  <Copy text={assistant.text} what="the configuration" label="Copy" />
</p>
<pre>{assistant.text}</pre>
<p class="quiet">
  The assistant then has the tools of all agents. Those of {name} alone are offered by
  <code>covey mcp {name}</code>.
</p>

<style>
  .place {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
    margin-top: var(--space-3);
  }

  pre {
    margin: var(--space-2) 0;
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-small);
    background: var(--color-sunken);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
