<!-- @component Suggestions for a first agent, shown while the cluster has none. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Empty from "$design/Empty.svelte";
  import { demoReason, offersDemo, startDemo } from "$lib/state/demo.svelte";
  import { go } from "$lib/state/route.svelte";
  import { type FirstTemplate, openAdd } from "$lib/state/ui.svelte";

  type Props = { reason: string | null; onchoose: (template: FirstTemplate) => void };
  const { reason, onchoose }: Props = $props();

  const choices: { template: FirstTemplate; label: string }[] = [
    { template: "web", label: "Web service" },
    { template: "program", label: "Program" },
  ];
</script>

<Empty
  title="What should run here?"
  text="An agent is a compose stack or a program that Covey keeps running for you. Covey restarts it after a crash, and can move it if its computer fails."
>
  <Button look="primary" {reason} onclick={() => openAdd({ kind: "stack" })}>Compose stack</Button>
  {#each choices as { template, label } (template)}
    <Button {reason} onclick={() => onchoose(template)}>{label}</Button>
  {/each}
  <div class="others quiet">
    {#if offersDemo()}
      <p>
        New here? Watch a failover.
        <Button reason={demoReason()} onclick={startDemo}>Try the demo</Button>
      </p>
    {/if}
    <p>
      Used Covey before?
      <Button {reason} onclick={() => go({ page: "backup", query: { do: "restore" } })}>
        Restore from a backup
      </Button>
    </p>
  </div>
</Empty>

<style>
  p {
    display: grid;
    justify-items: center;
    gap: var(--space-2);
  }

  .others {
    display: flex;
    flex-wrap: wrap;
    justify-content: center;
    gap: var(--space-3) var(--space-6);
    width: 100%;
    margin-top: var(--space-4);
  }
</style>
