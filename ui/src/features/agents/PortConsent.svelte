<!-- @component Switches for the TCP ports of an agent that this computer opens only on request. -->
<script lang="ts">
  import Toggle from "$design/Toggle.svelte";
  import type { AgentView, NodeView } from "$lib/ipc/bindings";
  import { labelNode } from "$lib/state/commands";

  import { portLabel, portsOnRequest } from "./ports";

  type Props = { agent: AgentView; computer: NodeView };
  const { agent, computer }: Props = $props();

  function setOpen(port: number, isOpen: boolean) {
    const labels = Object.entries(computer.labels).filter(([key]) => key !== portLabel(port));
    if (isOpen) labels.push([portLabel(port), "open"]);
    void labelNode(Object.fromEntries(labels));
  }
</script>

{#each portsOnRequest(agent, computer) as port (port)}
  <Toggle
    label="Open port {port} on this computer"
    on={portLabel(port) in computer.labels}
    hint="This agent isn't allowed to run on this computer. Programs here can reach it at localhost:{port} only if you open the port."
    onchange={(on) => setOpen(port, on)}
  />
{/each}
