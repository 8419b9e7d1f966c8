<!-- @component Services of a project, with their state, their buttons and a link to their lines in the log. -->
<script lang="ts">
  import Note from "$design/Note.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import { bytes, count } from "$lib/format/number";
  import { SERVICE_PHASES, logPrefix, servicesOf } from "$lib/format/project";
  import type { Project, ServiceView } from "$lib/ipc/bindings";
  import { readAgentServices } from "$lib/state/commands";
  import { repeat } from "$lib/state/repeat";
  import { agentHref } from "$lib/state/route.svelte";

  import ServiceButtons from "./ServiceButtons.svelte";

  type Props = { name: string; project: Project };
  const { name, project }: Props = $props();

  /** Polling interval, short enough to follow the services through their start. */
  const POLL_MS = 2_000;

  /** States from the computer of the project; empty while it does not run, or does not answer. */
  let views = $state.raw<readonly ServiceView[]>([]);

  $effect(() => {
    const agentName = name;
    return repeat(
      POLL_MS,
      () => readAgentServices(agentName),
      (result) => (views = result.ok ? result.value : []),
    );
  });
</script>

<Section title="Services" card>
  <Table label="Services" dense>
    <thead>
      <tr>
        <th scope="col">Service</th>
        <th scope="col">State</th>
        <th scope="col" class="spare image">Image</th>
        <th scope="col" class="number spare" title="Since the stack started">Restarts</th>
        <th scope="col" class="number spare">Memory</th>
        <th scope="col" class="number actions">Actions</th>
      </tr>
    </thead>
    <tbody>
      {#each servicesOf(project) as [service, { image }] (service)}
        {const status = $derived(views.find((view) => view.name === service)?.status)}
        {const kib = $derived(status?.memory_kib ?? null)}
        <tr>
          <th scope="row">
            <a
              href={agentHref(name, { tab: "logs", search: logPrefix(service) })}
              title="Show the log of {service}"
            >
              {service}
            </a>
          </th>
          <td class="wrap">
            {#if status}
              <StatusMark {...SERVICE_PHASES[status.phase]} />
              {#if status.fault !== null}<span class="quiet">{status.fault}</span>{/if}
            {:else}
              –
            {/if}
          </td>
          <td class="spare" title={image}><code>{image}</code></td>
          <td class="number spare">{status ? count(status.restarts) : "–"}</td>
          <td class="number spare">{kib === null ? "–" : bytes(kib * 1_024)}</td>
          <td>
            {#if status}<ServiceButtons {name} {service} phase={status.phase} />{/if}
          </td>
        </tr>
      {/each}
    </tbody>
  </Table>
  {#each views as view (view.name)}
    {#each view.warnings as warning, index (index)}
      <Note tone="warn"><strong>{view.name}:</strong> {warning}</Note>
    {/each}
  {/each}
</Section>

<style>
  .image {
    width: 32%;
  }

  .actions {
    width: var(--size-field-small);
  }
</style>
