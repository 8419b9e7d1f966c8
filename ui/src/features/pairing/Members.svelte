<!-- @component Members with role, last contact and admission, and the action to remove one. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Danger from "$design/Danger.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import type { NodeView, Role } from "$lib/ipc/bindings";
  import { lastSeenAt, nodeStatus, ROLE_ORDER, ROLES } from "$lib/format/node";
  import { pluralize } from "$lib/format/number";
  import { ago, formatDateTime } from "$lib/format/time";
  import { nodeHref, setQuery } from "$lib/state/route.svelte";

  type Props = {
    nodes: readonly NodeView[];
    now: number;
    nodeName: (id: string) => string;
    reason: string | null;
    onrole: (node: string, role: Role, name: string) => unknown;
    onrevoke: (node: string, name: string) => unknown;
  };
  const { nodes, now, nodeName, reason, onrole, onrevoke }: Props = $props();
</script>

<Table dense label="Members">
  <thead>
    <tr>
      <th scope="col">Name</th>
      <th scope="col" class="role">Role</th>
      <th scope="col" class="spare">Last seen</th>
      <th scope="col" class="roomy">Role granted</th>
      <th scope="col" class="act"><span class="unseen">Actions</span></th>
    </tr>
  </thead>
  <tbody>
    {#each nodes as node (node.id)}
      {const lastSeen = $derived(lastSeenAt(node, now))}
      <tr>
        <th scope="row">
          <span class="name">
            <StatusMark {...nodeStatus(node)} bare />
            <a class="clip" href={nodeHref(node.id)}>{node.name}</a>
          </span>
        </th>
        <td>
          {#if node.this || reason !== null}
            <span title={ROLES[node.role].can}>{ROLES[node.role].label}</span>
          {:else}
            <select
              aria-label="Role of {node.name}"
              title={ROLES[node.role].can}
              bind:value={() => node.role, (role) => onrole(node.id, role, node.name)}
            >
              {#each ROLE_ORDER as role (role)}
                <option value={role}>{ROLES[role].label}</option>
              {/each}
            </select>
          {/if}
        </td>
        <td class="spare" title={lastSeen === null ? undefined : formatDateTime(lastSeen)}>
          {lastSeen === null ? "–" : ago(lastSeen, now)}
        </td>
        <td
          class="roomy"
          title={node.certified === null ? undefined : formatDateTime(node.certified)}
        >
          {node.certified === null ? "–" : ago(node.certified, now)}
          {node.certified_by === null ? "as founder" : `by ${nodeName(node.certified_by)}`}
        </td>
        <td class="number">
          {#if node.this}
            <span class="quiet">You</span>
          {:else}
            <Danger
              action="Remove {node.name}"
              name={node.name}
              {reason}
              effects={[
                `${node.name} is disconnected immediately. To return, it must join again.`,
                node.agents === 0
                  ? "No agents run there."
                  : `${pluralize(node.agents, "agent")} there ${node.agents === 1 ? "moves" : "move"} to other computers, or ${node.agents === 1 ? "waits" : "wait"}.`,
                "Computers that it let in stay in the cluster. Remove any that you don't recognize.",
              ]}
              onconfirm={() => onrevoke(node.id, node.name)}
            >
              Remove…
              {#snippet alternative(close)}
                <Button
                  small
                  onclick={() => {
                    close();
                    setQuery({ lost: node.id });
                  }}
                >
                  Lost or stolen…
                </Button>
              {/snippet}
            </Danger>
          {/if}
        </td>
      </tr>
    {/each}
  </tbody>
</Table>

<style>
  .role,
  .act {
    width: calc(0.75 * var(--size-label));
  }

  select {
    height: var(--size-control-small);
    max-width: 100%;
    padding: 0 var(--space-1);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
    font-size: var(--text-small);
  }

  .name {
    display: flex;
    align-items: center;
    gap: var(--space-2);
  }

  .name a {
    color: var(--color-text);
    font-weight: var(--weight-medium);
  }
</style>
