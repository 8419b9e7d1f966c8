<!-- @component Members of the Raft group, with their roles and replication progress. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import type { GroupView } from "$lib/ipc/bindings";
  import { RAFT_ROLES } from "$lib/format/coordination";
  import { count } from "$lib/format/number";
  import { nodeHref } from "$lib/state/route.svelte";

  type Props = { group: GroupView; nodeName: (id: string) => string };
  const { group, nodeName }: Props = $props();
</script>

<p class="quiet">
  Term {count(group.term)}. This computer applied log entry {count(group.applied)} of {count(
    group.last,
  )}.
</p>
<Table dense>
  <thead>
    <tr>
      <th scope="col">Member</th>
      <th scope="col">Role</th>
      <th scope="col">Online</th>
      <th scope="col" class="number" title="Missing log entries">Lag</th>
    </tr>
  </thead>
  <tbody>
    {#each group.members as member (member.node)}
      <tr data-status={member.role}>
        <th scope="row">
          <a class="clip" href={nodeHref(member.node)}>{nodeName(member.node)}</a>
        </th>
        <td><StatusMark {...RAFT_ROLES[member.role]} /></td>
        <td>{member.reachable ? "Yes" : "No"}</td>
        <td class="number">{member.lag === null ? "–" : count(member.lag)}</td>
      </tr>
    {/each}
  </tbody>
</Table>

<style>
  p {
    margin-bottom: var(--space-2);
    font-size: var(--text-small);
  }
</style>
