<!-- @component Suggestions for a first agent, shown while the cluster has none. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Empty from "$design/Empty.svelte";
  import { type FirstTemplate, openAdd } from "$lib/state/ui.svelte";

  import { startSample } from "./sample";

  type Props = { reason: string | null; onchoose: (template: FirstTemplate) => void };
  const { reason, onchoose }: Props = $props();

  const choices: { template: FirstTemplate; label: string }[] = [
    { template: "web", label: "Web service" },
    { template: "program", label: "Program" },
  ];
</script>

<Empty
  title="What should run here?"
  text="An agent is a compose stack or a program that Covey keeps alive: after a crash, and on another computer if its own is lost."
>
  <Button look="primary" {reason} onclick={() => openAdd({ kind: "stack" })}>Compose stack</Button>
  {#each choices as { template, label } (template)}
    <Button {reason} onclick={() => onchoose(template)}>{label}</Button>
  {/each}
  <Button
    {reason}
    title="Starts a page that names the computer that serves it"
    onclick={startSample}>Try a sample</Button
  >
</Empty>
