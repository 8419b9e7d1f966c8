<!-- @component One session: state, responses of the participants, and the evidence. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import { pluralize, formatMicros } from "$lib/format/number";
  import {
    describeNote,
    formatReply,
    describeSession,
    participantLabel,
    utterancesOf,
  } from "$lib/format/session";
  import { commandLineOf } from "$lib/format/shell";
  import { withSpaces, toTitle } from "$lib/format/text";
  import type { SessionView } from "$lib/ipc/bindings";
  import { saveFile } from "$lib/state/save";

  import Rate from "./Rate.svelte";
  import Replay from "./Replay.svelte";
  import TextTable from "./TextTable.svelte";
  import TallyBars from "./TallyBars.svelte";

  type Props = {
    session: SessionView;
    nodeName: (id: string) => string;
    /**
     * True if the user may cancel the session and rate participants; false for an exported session.
     */
    permitted: boolean;
    oncancel: () => unknown;
    onrate: (agent: string, accuracy: number, efficiency: number) => unknown;
    /** Opens the form for a similar session; undefined if the user may not start sessions. */
    onrepeat: (() => void) | undefined;
  };
  const { session, nodeName, permitted, oncancel, onrate, onrepeat }: Props = $props();

  const row = $derived(session.row);
  const optionalNodeName = (id: string | null) => (id === null ? "" : nodeName(id));
  const options = $derived(
    Object.entries(session.options)
      .filter(([, value]) => value !== "")
      .map(([option, value]) => `${option} ${withSpaces(value)}`)
      .join("; "),
  );
  const hasEnded = $derived(row.state !== "running");
  const tokens = $derived(session.text?.tokens ?? 0);
  const credits = $derived((session.text?.cost_thousandths ?? 0) / 1000);
  const cost = $derived(
    pluralize(session.messages, "message") +
      (tokens > 0 ? `, ${pluralize(tokens, "token")}` : "") +
      (credits > 0 ? `, ${credits.toFixed(3)} credits` : ""),
  );
  /** Agents that responded in any round. */
  const responders = $derived(
    new Set(
      utterancesOf(session.journal).flatMap(({ note }) =>
        note.kind === "answered" ? note.agent : [],
      ),
    ),
  );
  const exportJson = () =>
    saveFile(`session-${row.id}.json`, JSON.stringify(session, null, 2), "application/json");
  const unratedAgents = $derived(
    session.participants
      .filter(({ agent, assessed }) => assessed === null && responders.has(agent))
      .map(({ agent }) => agent),
  );
  const participants = $derived(
    session.participants.map(({ agent, node, state, remark }) => [
      agent,
      optionalNodeName(node),
      participantLabel(state, responders.has(agent), row.state),
      remark,
    ]),
  );
  const journal = $derived(
    session.journal.map((note) => [
      formatMicros(note.after_us),
      describeNote(note, note.submitted_by === null ? null : nodeName(note.submitted_by)),
      formatReply(note.text),
    ]),
  );
</script>

<div class="sheet">
  <p class="description" role="status">{describeSession(row)}</p>
  <p class="quiet small">
    {toTitle(row.protocol)}, version {session.version}: {options}.
    {#if row.quorum > 0}Quorum: {pluralize(row.quorum, "response")}.{/if}
    {cost}{hasEnded ? "" : " so far"}. Started by {optionalNodeName(row.by)}.
  </p>
  {#if session.text}
    {@const { text, dissent } = session.text}
    <Section title="Text">
      <p class="text">{text}</p>
      {#each Object.entries(dissent) as [agent, objection] (agent)}
        <p class="quiet text">{agent} objects: {objection}</p>
      {/each}
    </Section>
  {/if}
  <Section title="Results"><TallyBars tally={session.tally} /></Section>
  <Section title="Timeline"><Replay {session} /></Section>
  <Section title="Participants">
    <TextTable
      label="Participants"
      columns={[
        ["Agent", 19],
        ["Computer", 16],
        ["Status", 20],
        ["Response", 45],
      ]}
      rows={participants}
    />
  </Section>
  <Section title="Event history">
    {#snippet tools()}<Button small onclick={exportJson}>Export JSON</Button>{/snippet}
    <TextTable
      label="Journal"
      columns={[
        ["After", 20],
        ["Event", 33],
        ["Details", 47],
      ]}
      rows={journal}
    />
  </Section>
  <div class="actions">
    {#if !hasEnded && permitted}
      <Confirm
        action="Cancel session {row.id}"
        sentence="The session ends without a result."
        keep="Keep session"
        line={commandLineOf("session.cancel", row.id)}
        onconfirm={oncancel}>Cancel…</Confirm
      >
    {/if}
    {#if hasEnded && onrepeat}<Button small onclick={onrepeat}>Start again…</Button>{/if}
    {#if hasEnded && permitted && unratedAgents.length > 0}<Rate
        agents={unratedAgents}
        {onrate}
      />{/if}
  </div>
</div>

<style>
  .sheet {
    display: grid;
    gap: var(--space-4);
    padding-top: var(--space-3);
  }

  .description {
    font-size: var(--text-lead);
  }

  .actions {
    display: flex;
    gap: var(--space-2);
  }

  .small {
    font-size: var(--text-small);
  }

  .text {
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
