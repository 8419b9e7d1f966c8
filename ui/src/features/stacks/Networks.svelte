<!-- @component Container names, networks and published ports of a stack. -->
<script lang="ts">
  import Help from "$design/Help.svelte";
  import Section from "$design/Section.svelte";
  import Table from "$design/Table.svelte";
  import type { Project } from "$lib/ipc/bindings";

  import { networkRows } from "./networks";

  type Props = { project: Project };
  const { project }: Props = $props();

  const rows = $derived(networkRows(project));
</script>

{#if rows.length > 0}
  <Section title="Networks and ports" card>
    {#snippet tools()}
      <Help about="the ports">
        <p>
          Docker or Podman opens these ports on the computer that runs the stack, as under Compose.
          Covey doesn't filter or count their clients.
        </p>
        <p>Your other computers forward TCP ports above 1023, for private addresses only.</p>
      </Help>
    {/snippet}
    <Table label="Networks and ports" dense>
      <thead>
        <tr>
          <th scope="col">Container</th>
          <th scope="col">Networks</th>
          <th scope="col">Published ports</th>
        </tr>
      </thead>
      <tbody>
        {#each rows as { container, networks, ports } (container)}
          <tr>
            <th scope="row" class="wrap"><code>{container}</code></th>
            <td class="wrap">{networks.join(", ")}</td>
            <td class="wrap">{ports.join(", ") || "–"}</td>
          </tr>
        {/each}
      </tbody>
    </Table>
  </Section>
{/if}
