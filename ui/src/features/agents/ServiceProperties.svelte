<!-- @component Rows of a list of properties for the services of a project. -->
<script lang="ts">
  import { accessOf, servicesOf } from "$lib/format/project";
  import type { Project } from "$lib/ipc/bindings";

  type Props = { project: Project };
  const { project }: Props = $props();
</script>

{#each servicesOf(project) as [name, service] (name)}
  {const access = $derived(accessOf(service))}
  {const dependencies = $derived(Object.keys(service.depends_on))}
  <dt>Service {name}</dt>
  <dd>
    <code>{[service.image, ...service.command].join(" ")}</code>
    {#each service.volumes as volume (volume)}<code>{volume}</code>{/each}
    {#each Object.entries(service.env) as [variable, value] (variable)}
      <code class="quiet">{variable}={value}</code>
    {/each}
    {#if dependencies.length > 0}
      <span class="quiet">Starts after {dependencies.join(", ")}</span>
    {/if}
    {#if access.length > 0}
      <span class="quiet">Gets from its computer: {access.join(", ")}</span>
    {/if}
  </dd>
{/each}

<style>
  code,
  span {
    display: block;
  }
</style>
