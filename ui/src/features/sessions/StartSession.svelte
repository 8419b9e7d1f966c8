<!-- @component Form for a new session, generated from the options of the protocol. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Modal from "$design/Modal.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { count } from "$lib/format/number";
  import { formatDoc, type SessionPreset } from "$lib/format/session";
  import { sessionLine } from "$lib/format/shell";
  import { withSpaces, toTitle } from "$lib/format/text";
  import type { AgentView, ProtocolView } from "$lib/ipc/bindings";
  import type { Args } from "$lib/ipc/protocol";

  import Participants from "./Participants.svelte";

  type Outcome = { ok: true } | { ok: false; text: string };
  type Props = {
    protocols: readonly ProtocolView[];
    /** The agents that may take part. */
    agents: readonly Pick<AgentView, "id" | "capabilities">[];
    /** Initial values of the form. */
    preset: SessionPreset | undefined;
    onbegin: (plan: Args<"session.start">) => Promise<Outcome>;
    onclose: () => void;
  };
  const { protocols, agents, preset, onbegin, onclose }: Props = $props();

  const initialValues = untrack(() => preset);
  let selectedProtocol = $state(initialValues?.protocol);
  let subject = $state(initialValues?.subject ?? "");
  let timeoutSeconds = $state("10");
  let optionInputs = $state<Record<string, string>>({ ...initialValues?.options });
  let invited = $state<readonly string[]>(
    untrack(() =>
      agents.map(({ id }) => id).filter((id) => initialValues?.participants?.includes(id)),
    ),
  );
  let fault = $state<string>();
  let busy = $state(false);

  const protocol = $derived(
    protocols.find(({ name }) => name === selectedProtocol) ?? protocols[0],
  );
  const protocolChoices = $derived(
    Object.fromEntries(
      protocols.map(({ name, description }) => [
        name,
        { label: withSpaces(name), hint: formatDoc(description) },
      ]),
    ),
  );
  const responseTimeoutMs = $derived(Math.round(Number(timeoutSeconds) * 1_000));
  const reason = $derived(
    protocol === undefined
      ? "Loading protocols."
      : invited.length < protocol.min_participants
        ? "Choose participants."
        : invited.length > protocol.max_participants
          ? `At most ${count(protocol.max_participants)} participants.`
          : !Number.isSafeInteger(responseTimeoutMs) || responseTimeoutMs < 10
            ? "Enter a timeout."
            : null,
  );
  const plan = $derived.by((): Args<"session.start"> | null => {
    if (reason !== null || protocol === undefined) return null;
    const filledOptions = protocol.options.flatMap(({ name }): [string, string][] => {
      const text = (optionInputs[name] ?? "").trim();
      return text === "" ? [] : [[name, text]];
    });
    return {
      protocol: protocol.name,
      subject: subject.trim(),
      options: Object.fromEntries(filledOptions),
      participants: [...invited],
      spares: [],
      tags: [],
      answer_timeout_ms: responseTimeoutMs,
      timeout_ms: responseTimeoutMs * 6,
    };
  });

  function selectProtocol(name: string) {
    selectedProtocol = name;
    optionInputs = {};
  }

  async function begin(): Promise<void> {
    if (busy || plan === null) return;
    busy = true;
    const result = await onbegin(plan);
    busy = false;
    fault = result.ok ? undefined : result.text;
    if (result.ok) onclose();
  }
</script>

<Modal title="Start a session" wide {onclose}>
  <form
    id="start-session"
    onsubmit={(event) => {
      event.preventDefault();
      void begin();
    }}
  >
    <TextField
      label="Subject"
      hint="Shown to participants and people."
      {fault}
      maxlength={200}
      bind:value={subject}
    />
    <Columns>
      <SelectField
        label="Protocol"
        options={protocolChoices}
        bind:value={() => protocol?.name ?? "", selectProtocol}
      />
      <TextField
        label="Timeout (s)"
        hint="For each response."
        inputmode="decimal"
        bind:value={timeoutSeconds}
      />
    </Columns>
    <Columns>
      {#each protocol?.options ?? [] as option (option.name)}
        {@const label = `${toTitle(option.name)}${option.unit === "" ? "" : ` (${option.unit})`}`}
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
    <Participants {agents} {invited} onchange={(agents) => (invited = agents)} />
    {#if plan}<CommandLine line={sessionLine(plan)} />{/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button type="submit" form="start-session" look="primary" {reason}>Start session</Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    gap: var(--space-4);
  }
</style>
