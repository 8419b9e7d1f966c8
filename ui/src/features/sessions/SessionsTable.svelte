<!-- @component Table of sessions, running sessions first. -->
<script lang="ts">
  import DataGrid from "$design/DataGrid.svelte";
  import type { Column } from "$design/grid";
  import StatusMark from "$design/StatusMark.svelte";
  import { byName } from "$lib/format/id";
  import { count, pluralize, formatMicros } from "$lib/format/number";
  import {
    protocolLabel,
    sessionTitle,
    describeSession,
    stateMark,
    STATES,
  } from "$lib/format/session";
  import { formatTime, span } from "$lib/format/time";
  import type { SessionRow } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";

  type Props = {
    rows: readonly SessionRow[];
    onselect: (session: string) => void;
  };
  const { rows, onselect }: Props = $props();

  const stateOrder = Object.keys(STATES);

  const columns: Column<SessionRow>[] = [
    {
      key: "subject",
      title: "Question",
      width: "minmax(110px, 1.2fr)",
      order: (a, b) => byName(sessionTitle(a), sessionTitle(b)),
      text: sessionTitle,
      look: "strong",
    },
    {
      key: "protocol",
      title: "Kind",
      width: "minmax(80px, 0.6fr)",
      from: 560,
      order: (a, b) => byName(a.protocol, b.protocol),
      text: ({ protocol }) => protocolLabel(protocol),
    },
    {
      key: "state",
      title: "State",
      width: "132px",
      order: (a, b) => stateOrder.indexOf(a.state) - stateOrder.indexOf(b.state),
    },
    {
      key: "answered",
      title: "Answers",
      width: "84px",
      align: "end",
      from: 480,
      order: (a, b) => a.answered - b.answered,
      text: ({ answered, participants }) => `${count(answered)} of ${count(participants)}`,
      hint: ({ quorum }) => (quorum === 0 ? "" : `${pluralize(quorum, "answer")} needed`),
    },
    {
      key: "time",
      title: "Time",
      width: "84px",
      align: "end",
      from: 420,
      order: (a, b) => a.elapsed_ms - b.elapsed_ms,
      text: ({ state, remaining_ms, elapsed_ms }) =>
        state === "running" ? `${span(remaining_ms)} left` : formatMicros(elapsed_ms * 1_000),
      hint: ({ state }) => (state === "running" ? "Until the deadline" : "Duration"),
    },
    {
      key: "at",
      title: "Started",
      width: "104px",
      align: "end",
      from: 900,
      order: (a, b) => a.at - b.at,
      text: ({ at }) => formatTime(at, now()),
      look: "quiet",
    },
    {
      key: "result",
      title: "Result",
      width: "minmax(140px, 1.6fr)",
      from: 760,
      text: describeSession,
      look: "quiet",
    },
  ];
</script>

<DataGrid card label="Sessions" {rows} {columns} id={({ id }) => String(id)} {onselect}>
  {#snippet cell(row)}<StatusMark {...stateMark(row)} />{/snippet}
</DataGrid>
