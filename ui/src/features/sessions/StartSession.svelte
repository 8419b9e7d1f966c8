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
  import { formatDoc, type SessionModel } from "$lib/format/session";
  import { sessionLine } from "$lib/format/shell";
  import { spaced, titled } from "$lib/format/text";
  import type { AgentView, ProtocolView } from "$lib/ipc/bindings";
  import type { Args } from "$lib/ipc/protocol";

  import Participants from "./Participants.svelte";

  type Outcome = { ok: true } | { ok: false; text: string };
  type Props = {
    protocols: readonly ProtocolView[];
    /** The agents that may take part. */
    agents: readonly Pick<AgentView, "id" | "capabilities">[];
    /** Initial values of the form. */
    model: SessionModel | undefined;
    onbegin: (plan: Args<"session.start">) => Promise<Outcome>;
    onclose: () => void;
  };
  const { protocols, agents, model, onbegin, onclose }: Props = $props();

  const first = untrack(() => model);
  let chosen = $state(first?.protocol);
  let subject = $state(first?.subject ?? "");
  let seconds = $state("10");
  let typed = $state<Record<string, string>>({ ...first?.options });
  let invited = $state<readonly string[]>(
    untrack(() => agents.map(({ id }) => id).filter((id) => first?.participants?.includes(id))),
  );
  let fault = $state<string>();
  let busy = $state(false);

  const protocol = $derived(protocols.find(({ name }) => name === chosen) ?? protocols[0]);
  const kinds = $derived(
    Object.fromEntries(
      protocols.map(({ name, description }) => [
        name,
        { label: spaced(name), hint: formatDoc(description) },
      ]),
    ),
  );
  const answer = $derived(Math.round(Number(seconds) * 1_000));
  const reason = $derived(
    protocol === undefined
      ? "Loading protocols."
      : invited.length < protocol.min_participants
        ? "Choose participants."
        : invited.length > protocol.max_participants
          ? `At most ${count(protocol.max_participants)} participants.`
          : !Number.isSafeInteger(answer) || answer < 10
            ? "Enter a timeout."
            : null,
  );
  const plan = $derived.by((): Args<"session.start"> | null => {
    if (reason !== null || protocol === undefined) return null;
    const given = protocol.options.flatMap(({ name }): [string, string][] => {
      const text = (typed[name] ?? "").trim();
      return text === "" ? [] : [[name, text]];
    });
    return {
      protocol: protocol.name,
      subject: subject.trim(),
      options: Object.fromEntries(given),
      participants: [...invited],
      spares: [],
      tags: [],
      answer_timeout_ms: answer,
      timeout_ms: answer * 6,
    };
  });

  function choose(name: string) {
    chosen = name;
    typed = {};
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
        options={kinds}
        bind:value={() => protocol?.name ?? "", choose}
      />
      <TextField
        label="Timeout (s)"
        hint="For each response."
        inputmode="decimal"
        bind:value={seconds}
      />
    </Columns>
    <Columns>
      {#each protocol?.options ?? [] as option (option.name)}
        {@const label = `${titled(option.name)}${option.unit === "" ? "" : ` (${option.unit})`}`}
        {#if option.kind === "choice"}
          <SelectField
            {label}
            hint={formatDoc(option.description)}
            options={Object.fromEntries(
              option.choices.map((choice) => [choice, { label: spaced(choice) }]),
            )}
            bind:value={
              () => typed[option.name] ?? option.default, (text) => (typed[option.name] = text)
            }
          />
        {:else}
          <TextField
            {label}
            hint={formatDoc(option.description)}
            placeholder={option.default}
            inputmode={option.kind === "integer" ? "numeric" : "text"}
            bind:value={() => typed[option.name] ?? "", (text) => (typed[option.name] = text)}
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
