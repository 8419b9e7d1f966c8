<!--
  @component
  Sequence diagram of a session: a lifeline for each participant, an arrow for each request and
  response. The journal has the same content as a table.
-->
<script lang="ts">
  import { utterancesOf } from "$lib/format/session";
  import { formatMicros } from "$lib/format/number";
  import type { SessionView } from "$lib/ipc/bindings";

  type Props = {
    session: SessionView;
    /** Last event of the journal that is drawn in full. */
    step: number;
  };
  const { session, step }: Props = $props();

  const ROW_HEIGHT = 18;
  /** Minimum width of a lane in pixels, which leaves room for a name. */
  const MIN_LANE_WIDTH = 52;
  const HEADER_HEIGHT = 28;

  const agents = $derived([
    ...new Set([
      ...session.participants.map(({ agent }) => agent),
      ...utterancesOf(session.journal).map(({ agent }) => agent),
    ]),
  ]);
  let availableWidth = $state(0);
  const laneWidth = $derived(Math.max(MIN_LANE_WIDTH, availableWidth / (agents.length + 1)));
  const width = $derived(laneWidth * (agents.length + 1));
  const x = (agent: string) => laneWidth * (agents.indexOf(agent) + 1.5);
  const sessionX = $derived(laneWidth / 2);
  const lines = $derived(
    session.journal.flatMap((note, at) => {
      if (note.kind === "asked") {
        return [
          { kind: "phase", agent: "", note, at },
          ...note.participants.map((agent) => ({ kind: "asked", agent, note, at })),
        ];
      }
      if (note.agent === null)
        return note.kind === "ended" ? [{ kind: "ended", agent: "", note, at }] : [];
      return note.kind === "replaced" ? [] : [{ kind: note.kind, agent: note.agent, note, at }];
    }),
  );
  const height = $derived(HEADER_HEIGHT + ROW_HEIGHT * (lines.length + 1));
  const y = (row: number) => HEADER_HEIGHT + ROW_HEIGHT * (row + 1);
  const shortName = (name: string) => (name.length > 10 ? `${name.slice(0, 9)}…` : name);
</script>

<figure>
  <div class="scroll" bind:clientWidth={availableWidth}>
    <svg
      {width}
      {height}
      viewBox="0 0 {width} {height}"
      role="img"
      aria-label="Sequence of messages"
    >
      <text class="head" x={sessionX} y="16">session {session.row.id}</text>
      <line class="lifeline" x1={sessionX} x2={sessionX} y1={HEADER_HEIGHT} y2={height} />
      {#each agents as agent (agent)}
        <text class="head" x={x(agent)} y="16">{shortName(agent)}<title>{agent}</title></text>
        <line class="lifeline" x1={x(agent)} x2={x(agent)} y1={HEADER_HEIGHT} y2={height} />
      {/each}
      {#each lines as { kind, agent, note, at }, row (row)}
        {@const later = at > step}
        {#if kind === "phase" || kind === "ended"}
          <g class={{ later }}>
            <line class="phase" x1="0" x2={width} y1={y(row)} y2={y(row)} />
            <text class="caption" x={width - 4} y={y(row) - 4}
              >{kind === "ended" ? "ended" : note.text}{note.after_us === 0
                ? ""
                : `, after ${formatMicros(note.after_us)}`}</text
            >
          </g>
        {:else if kind === "asked"}
          <g class={["asked", { later }]}>
            <line x1={sessionX} x2={x(agent)} y1={y(row)} y2={y(row)} />
            <path d="M{x(agent)} {y(row)}l-6 -3v6z" />
            <title>Request to {agent} after {formatMicros(note.after_us)}</title>
          </g>
        {:else}
          <g class={[kind, { later }]}>
            <line x1={x(agent)} x2={sessionX} y1={y(row)} y2={y(row)} />
            {#if kind === "answered"}
              <path d="M{sessionX} {y(row)}l6 -3v6z" />
              <circle cx={x(agent)} cy={y(row)} r="4" />
            {:else}
              <path class="cross" d="M{x(agent) - 4} {y(row) - 4}l8 8m0 -8l-8 8" />
            {/if}
            <title>{agent} after {formatMicros(note.after_us)}: {note.text}</title>
          </g>
        {/if}
      {/each}
    </svg>
  </div>
  <figcaption>Requests point right, responses left. A cross marks a failure.</figcaption>
</figure>

<style>
  figure {
    display: grid;
    gap: var(--space-2);
    margin: 0;
  }

  .scroll {
    overflow: auto;
  }

  text {
    fill: var(--color-text-quiet);
    font-size: var(--text-tiny);
  }

  .head {
    text-anchor: middle;
  }

  /* The outline keeps a caption legible over lines. */
  .caption {
    stroke: var(--color-surface);
    stroke-width: var(--space-1);
    paint-order: stroke;
    text-anchor: end;
  }

  line,
  path {
    stroke: currentcolor;
  }

  path,
  circle {
    fill: currentcolor;
  }

  .lifeline {
    color: var(--color-line-strong);
  }

  .phase {
    color: var(--color-line-strong);
    stroke-dasharray: 2 4;
  }

  .asked {
    color: var(--color-text-quiet);
  }

  .answered {
    color: var(--color-status-active);
  }

  .failed {
    color: var(--color-status-bad);
  }

  .later {
    opacity: 0.25;
  }

  .failed line {
    stroke-dasharray: 4 4;
  }

  .cross {
    fill: none;
    stroke-width: 2;
  }

  figcaption {
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }
</style>
