<!-- @component Form for a new session, generated from the options of the protocol. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Folded from "$design/Folded.svelte";
  import Modal from "$design/Modal.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { count } from "$lib/format/number";
  import {
    answerSeconds,
    ANY_PERSON,
    type Candidate,
    describeProtocol,
    formatDoc,
    protocolLabel,
    type SessionPreset,
    wholeSubject,
  } from "$lib/format/session";
  import { sessionLine } from "$lib/format/shell";
  import { withSpaces, toTitle } from "$lib/format/text";
  import type { ProtocolView } from "$lib/ipc/bindings";
  import type { Args } from "$lib/ipc/protocol";
  import { Place } from "$lib/state/place";

  import Participants from "./Participants.svelte";
  import SubjectFile from "./SubjectFile.svelte";

  type Outcome = { ok: true } | { ok: false; text: string };
  type Props = {
    protocols: readonly ProtocolView[];
    candidates: readonly Candidate[];
    /** Initial values of the form. */
    preset: SessionPreset;
    onbegin: (plan: Args<"session.start">) => Promise<Outcome>;
    onclose: () => void;
  };
  const { protocols, candidates, preset, onbegin, onclose }: Props = $props();

  /** Options of a vote from this form: a yes-or-no question on which every voter is heard. */
  const VOTE_OPTIONS = { options: "yes, no", early: "no" };
  /** Longest time of a session: a day. */
  const MAX_TIMEOUT_MS = 86_400_000;
  /** Labels of the options whose names are not plain words. */
  const LABELS: Record<string, string> = {
    options: "Possible answers",
    early: "End early",
    limit: "Price limit",
  };
  const defaultsOf = (protocol: string) => (protocol === "vote" ? VOTE_OPTIONS : {});

  const initial = untrack(() => preset);
  const asksPeople =
    initial.protocol === "vote" && initial.participants?.includes(ANY_PERSON) === true;
  let selectedProtocol = $state(initial.protocol);
  let subject = $state(initial.subject ?? "");
  let document = $state.raw(initial.document);
  /** Time to answer; undefined follows the slowest participant. */
  let enteredSeconds = $state<string>();
  let optionInputs = $state<Record<string, string>>({
    ...(initial.options ?? defaultsOf(initial.protocol)),
  });
  let chosen = $state.raw(initial.participants ?? []);
  let showsMore = $state(initial.protocol !== "vote");
  let fault = $state<string>();
  let busy = $state(false);

  const protocol = $derived(
    protocols.find(({ name }) => name === selectedProtocol) ?? protocols[0],
  );
  const eligible = $derived(
    candidates.filter(({ kind }) => kind === "agent" || !protocol?.agents_only),
  );
  /** Chosen participants that are available. */
  const invited = $derived(chosen.filter((name) => eligible.some(({ id }) => id === name)));
  const timeoutSeconds = $derived(enteredSeconds ?? String(answerSeconds(invited)));
  const isVote = $derived(protocol?.name === "vote");
  /** Options that have an effect. The percentage of a vote belongs to one rule. */
  const options = $derived(
    (protocol?.options ?? []).filter(
      ({ name }) => !isVote || name !== "percent" || optionInputs["rule"] === "percent",
    ),
  );
  const foldedOptions = $derived(options.filter(({ name }) => !isVote || name !== "options"));
  const protocolChoices = $derived(
    Object.fromEntries(
      protocols.map(({ name, description }) => [
        name,
        { label: protocolLabel(name), hint: describeProtocol(name, description) },
      ]),
    ),
  );
  const responseTimeoutMs = $derived(Math.round(Number(timeoutSeconds) * 1_000));
  const reason = $derived.by(() => {
    if (protocol === undefined) return "Loading…";
    if (isVote && wholeSubject(subject, document) === "") return "Enter a question.";
    if (invited.length < protocol.min_participants) return "Choose participants.";
    if (invited.length > protocol.max_participants)
      return `At most ${count(protocol.max_participants)} participants.`;
    return Number.isSafeInteger(responseTimeoutMs) && responseTimeoutMs >= 10
      ? null
      : "Enter a timeout.";
  });
  const plan = $derived.by((): Args<"session.start"> | null => {
    if (reason !== null || protocol === undefined) return null;
    const filledOptions = options.flatMap(({ name }): [string, string][] => {
      const text = (optionInputs[name] ?? "").trim();
      return text === "" ? [] : [[name, text]];
    });
    return {
      protocol: protocol.name,
      subject: wholeSubject(subject, document),
      options: Object.fromEntries(filledOptions),
      participants: [...invited],
      spares: [],
      tags: [],
      answer_timeout_ms: responseTimeoutMs,
      timeout_ms: Math.min(responseTimeoutMs * 6, MAX_TIMEOUT_MS),
    };
  });

  function selectProtocol(name: string) {
    selectedProtocol = name;
    optionInputs = { ...defaultsOf(name) };
  }

  async function begin(): Promise<void> {
    if (busy || plan === null) return;

    const place = new Place();
    busy = true;
    const result = await onbegin(plan);
    busy = false;
    fault = result.ok ? undefined : result.text;
    place.finishDialog(fault, onclose);
  }
</script>

<Modal title={asksPeople ? "Ask people" : "Start a session"} {onclose}>
  <form
    id="start-session"
    onsubmit={(event) => {
      event.preventDefault();
      void begin();
    }}
  >
    <TextField
      label={isVote ? "Question" : "Subject"}
      placeholder={isVote ? "May I restart the router?" : ""}
      maxlength={200}
      bind:value={subject}
    />
    <SubjectFile bind:document />
    {#if isVote}
      <TextField
        label="Possible answers"
        hint="Separated by commas, such as: pizza, pasta"
        placeholder="approve, reject"
        bind:value={() => optionInputs["options"] ?? "", (text) => (optionInputs["options"] = text)}
      />
    {/if}
    <Participants candidates={eligible} {invited} onchange={(agents) => (chosen = agents)} />
    <Folded bind:open={showsMore}>
      <Columns>
        <SelectField
          label="Kind"
          options={protocolChoices}
          bind:value={() => protocol?.name ?? "", selectProtocol}
        />
        <TextField
          label="Time to answer (s)"
          inputmode="decimal"
          bind:value={() => timeoutSeconds, (text) => (enteredSeconds = text)}
        />
      </Columns>
      <Columns>
        {#each foldedOptions as option (option.name)}
          {const label = $derived(
            `${LABELS[option.name] ?? toTitle(option.name)}${option.unit === "" ? "" : ` (${option.unit})`}`,
          )}
          {#if option.kind === "choice"}
            <SelectField
              {label}
              hint={formatDoc(option.description)}
              options={Object.fromEntries(
                option.choices.map((choice) => [choice, { label: withSpaces(choice) }]),
              )}
              bind:value={
                () => optionInputs[option.name] ?? option.default,
                (text) => (optionInputs[option.name] = text)
              }
            />
          {:else}
            <TextField
              {label}
              hint={formatDoc(option.description)}
              placeholder={option.default}
              inputmode={option.kind === "integer" ? "numeric" : "text"}
              bind:value={
                () => optionInputs[option.name] ?? "", (text) => (optionInputs[option.name] = text)
              }
            />
          {/if}
        {/each}
      </Columns>
      {#if plan}<CommandLine
          line={sessionLine({ ...plan, subject: subject.trim() }, document?.name)}
          open
        />{/if}
    </Folded>
    {#if fault}<p role="alert">{fault}</p>{/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button type="submit" form="start-session" look="primary" {reason}>
      {asksPeople ? "Ask" : "Start session"}
    </Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    gap: var(--space-4);
  }

  p {
    color: var(--color-text-bad);
  }
</style>
