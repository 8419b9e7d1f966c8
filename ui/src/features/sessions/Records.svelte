<!--
  @component
  Track records of agents in past sessions, which determine the weights of their votes.
-->
<script lang="ts">
  import DataGrid from "$design/DataGrid.svelte";
  import Empty from "$design/Empty.svelte";
  import type { Column } from "$design/grid";
  import { participantName } from "$lib/format/conversation";
  import { byName } from "$lib/format/id";
  import { count } from "$lib/format/number";
  import { ratingOf, formatShare } from "$lib/format/session";
  import type { ParticipantRecordView } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";

  type Props = {
    records: readonly ParticipantRecordView[];
    /** Called with the id of the latest session of the selected agent. */
    onselect: (session: string) => void;
  };
  const { records, onselect }: Props = $props();

  /** Returns -1 for an empty `total`, so that agents without data sort below all rates. */
  const ratio = (part: number, total: number): number => (total === 0 ? -1 : part / total);

  const columns: Column<ParticipantRecordView>[] = [
    {
      key: "agent",
      title: "Participant",
      width: "minmax(110px, 1fr)",
      order: (a, b) => byName(a.agent, b.agent),
      text: ({ agent }) => participantName(agent, cluster.nodes),
      look: "strong",
    },
    {
      key: "agreed",
      title: "Agreed",
      width: "84px",
      align: "end",
      order: (a, b) => ratio(a.agreed, a.judged) - ratio(b.agreed, b.judged),
      text: ({ agreed, judged }) => formatShare(agreed, judged),
      hint: ({ agreed, judged }) => `With ${count(agreed)} of ${count(judged)} results`,
    },
    {
      key: "answered",
      title: "On time",
      width: "84px",
      align: "end",
      order: (a, b) => ratio(a.answered, a.asked) - ratio(b.answered, b.asked),
      text: ({ answered, asked }) => formatShare(answered, asked),
      hint: ({ answered, asked }) => `In ${count(answered)} of ${count(asked)} sessions`,
    },
    {
      key: "rating",
      title: "Rating",
      width: "84px",
      align: "end",
      from: 420,
      order: (a, b) => (ratingOf(a) ?? -1) - (ratingOf(b) ?? -1),
      text: (record) => formatShare(ratingOf(record) ?? 0, ratingOf(record) === null ? 0 : 100),
    },
    {
      key: "trend",
      title: "Latest ratings",
      width: "minmax(110px, 1fr)",
      from: 620,
      text: ({ feedback }) => feedback.map(({ accuracy }) => count(accuracy)).join(", ") || "–",
      look: "quiet",
    },
  ];
</script>

{#if records.length > 0}
  <DataGrid
    card
    label="Participants"
    rows={records}
    {columns}
    id={({ agent }) => agent}
    onselect={(name) => {
      const record = records.find(({ agent }) => agent === name);
      if (record) onselect(String(record.last));
    }}
    sort={{ key: "agreed", descending: true }}
  />
{:else}
  <Empty
    title="No participants"
    text="After a session, this list shows how often each agent answered in time, agreed with the results, and how it was rated."
  />
{/if}
