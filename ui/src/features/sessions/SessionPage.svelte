<!-- @component One session: the result, the conversation, the tally and the time lanes. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Dossier from "$design/Dossier.svelte";
  import Folded from "$design/Folded.svelte";
  import Markdown from "$design/Markdown.svelte";
  import Section from "$design/Section.svelte";
  import Verdict from "$design/Verdict.svelte";
  import { speakerOf, turnsOf } from "$lib/format/conversation";
  import { verbFor } from "$lib/format/people";
  import { describeResult, describeRules, sessionTitle, stateMark } from "$lib/format/session";
  import { commandLineOf } from "$lib/format/shell";
  import type { SessionView } from "$lib/ipc/bindings";
  import { personName } from "$lib/state/people";
  import { pageHref } from "$lib/state/route.svelte";
  import { saveFile } from "$lib/state/save";

  import Budget from "./Budget.svelte";
  import Conversation from "./Conversation.svelte";
  import Lanes from "./Lanes.svelte";
  import Rate from "./Rate.svelte";
  import TallyBars from "./TallyBars.svelte";
  import WholeSubject from "./WholeSubject.svelte";

  type Props = {
    session: SessionView;
    nodeName: (id: string) => string;
    /** True for a session from a file. */
    exported: boolean;
    /** True if the user may cancel the session and rate participants. */
    permitted: boolean;
    oncancel: () => unknown;
    onrate: (agent: string, accuracy: number, efficiency: number) => unknown;
    /** Opens the form for a similar session; undefined if the user may not start sessions. */
    onrepeat: (() => unknown) | undefined;
    /** Returns the whole subject. */
    onsubject: () => Promise<string | undefined>;
    /** Question that the user has to answer, shown in place of the conversation. */
    question: Snippet | undefined;
  };
  const {
    session,
    nodeName,
    exported,
    permitted,
    oncancel,
    onrate,
    onrepeat,
    onsubject,
    question,
  }: Props = $props();

  /** Number of turns that the replay shows; undefined follows the newest. */
  let shownTurns = $state<number>();

  const row = $derived(session.row);
  const hasEnded = $derived(row.state !== "running");
  /** Size of a subject that the title does not show whole. An export lacks a stored subject. */
  const subjectBytes = $derived(
    row.subject.includes("\n")
      ? new TextEncoder().encode(row.subject).length
      : exported
        ? undefined
        : session.subject_bytes,
  );
  const turns = $derived(turnsOf(session, personName));
  const unratedAgents = $derived(
    session.participants
      .filter(({ assessed }) => assessed === null)
      .map(({ agent }) => agent)
      .filter((name) => turns.some(({ agent, state }) => agent === name && state === "answered")),
  );
  const exportJson = () =>
    saveFile(`session-${row.id}.json`, JSON.stringify(session, null, 2), "application/json");
</script>

<Dossier
  title={sessionTitle(row)}
  lead="{exported ? 'Exported session. ' : ''}{describeRules(session, personName)}"
  parent={{ label: "Sessions", href: pageHref("sessions") }}
>
  {#snippet actions()}
    {#if hasEnded && onrepeat}<Button small onclick={onrepeat}>Start again…</Button>{/if}
    {#if !hasEnded && permitted}
      <Confirm
        action="Cancel session"
        sentence="The session ends without a result."
        keep="Keep session"
        line={commandLineOf("session.cancel", row.id)}
        onconfirm={oncancel}
      >
        Cancel…
      </Confirm>
    {/if}
  {/snippet}

  {#if question}
    {@render question()}
  {:else}
    <Verdict {...stateMark(row)} sentence={describeResult(session, personName)}>
      {#if session.text}
        <Markdown text={session.text.text} />
        {#each Object.entries(session.text.dissent) as [agent, objection] (agent)}
          {const critic = $derived(speakerOf(session, agent, personName))}
          <p class="quiet">{critic} {verbFor(critic, "disagree")}: {objection}</p>
        {/each}
      {/if}
    </Verdict>
    {#if subjectBytes !== undefined}
      <WholeSubject sizeBytes={subjectBytes} onload={onsubject} />
    {/if}
    <Conversation turns={turns.slice(0, shownTurns)} {nodeName} />
  {/if}

  {#snippet side()}
    {#if row.protocol !== "vote" || row.participants > 1}
      <Section title="Tally" card><TallyBars tally={session.tally} /></Section>
    {/if}
    <Section title="Timeline" card>
      <Lanes {turns} totalUs={row.elapsed_ms * 1_000} bind:shownTurns />
    </Section>
    <Folded label="Details">
      <Section title="Usage" card><Budget {session} {turns} {nodeName} /></Section>
      <div class="tools">
        <Button small onclick={exportJson}>Export</Button>
        {#if hasEnded && permitted && unratedAgents.length > 0}
          <Rate agents={unratedAgents} {onrate} />
        {/if}
      </div>
    </Folded>
  {/snippet}
</Dossier>

<style>
  .tools {
    display: flex;
    gap: var(--space-2);
  }
</style>
