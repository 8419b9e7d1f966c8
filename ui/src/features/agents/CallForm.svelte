<!-- @component Form of a method or a tool, made from the schema of its arguments, and the reply. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { callAgent } from "$lib/state/commands";

  import Answer from "./Answer.svelte";
  import { type Argument, argumentsOf, valuesOf } from "./schema";

  type Props = {
    agent: string;
    method: string;
    /** JSON Schema of the arguments; if empty, they are entered as one JSON value. */
    schema: string;
    /** Label of the button. */
    action: string;
    running: boolean;
    nodeName: (id: string) => string;
  };
  const { agent, method, schema, action, running, nodeName }: Props = $props();

  const ALL_PARAMETERS: Argument = {
    name: "Parameters",
    type: undefined,
    hint: undefined,
    required: false,
    preset: "{}",
    choices: [],
  };

  const texts = $state<Record<string, string>>({});
  let waiting = $state(false);
  let response = $state.raw<{ call: string; result: Awaited<ReturnType<typeof callAgent>> }>();

  const args = $derived(schema === "" ? [ALL_PARAMETERS] : argumentsOf(schema));
  const parsed = $derived(valuesOf(args, texts));
  const missingArgument = $derived(args.find(({ name, required }) => required && !texts[name]));
  const reason = $derived.by(() => {
    if (method === "") return "Enter a method.";
    if (missingArgument) return `Enter ${missingArgument.name}.`;
    return running ? null : "The agent is not running.";
  });

  function labelOf({ name, type, choices, required }: Argument): string {
    if (schema === "") return `${name} (JSON)`;
    const isJson = choices.length === 0 && !["string", "number", "integer"].includes(type ?? "");
    const notes = [isJson ? "JSON" : "", required ? "" : "optional"].filter((note) => note !== "");
    return notes.length === 0 ? name : `${name} (${notes.join(", ")})`;
  }

  function optionsOf({ choices, preset, required }: Argument): Record<string, { label: string }> {
    const emptyLabel = required ? "Choose…" : preset === "" ? "None" : `Default: ${preset}`;
    const options = choices.map((choice): [string, { label: string }] => [
      choice,
      { label: choice },
    ]);
    return Object.fromEntries([["", { label: emptyLabel }], ...options]);
  }

  async function send(event: SubmitEvent) {
    event.preventDefault();
    if (waiting || reason !== null || Object.keys(parsed.faults).length > 0) return;

    const params = schema === "" ? (parsed.values[ALL_PARAMETERS.name] ?? {}) : parsed.values;
    // The user may enter another method before the reply arrives.
    const call = method;
    waiting = true;
    response = { call, result: await callAgent(agent, call, params) };
    waiting = false;
  }
</script>

<form onsubmit={send}>
  {#each args as arg (arg.name)}
    {const label = $derived(labelOf(arg))}
    {const fault = $derived(parsed.faults[arg.name])}
    {const text = $derived(() => texts[arg.name] ?? "")}
    {const change = $derived((text: string) => (texts[arg.name] = text))}
    {#if arg.choices.length > 0}
      <SelectField {label} hint={arg.hint} options={optionsOf(arg)} bind:value={text, change} />
    {:else if arg.type === "number" || arg.type === "integer"}
      <TextField
        {label}
        hint={arg.hint}
        {fault}
        placeholder={arg.preset}
        bind:value={text, change}
      />
    {:else}
      <Field {label} hint={arg.hint} {fault}>
        {#snippet children({ id, describedby, invalid })}
          <textarea
            {id}
            rows="1"
            placeholder={arg.preset}
            aria-describedby={describedby}
            aria-invalid={invalid}
            bind:value={text, change}
            onkeydown={(event) => {
              if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) {
                event.currentTarget.form?.requestSubmit();
              }
            }}
            spellcheck="false"></textarea>
        {/snippet}
      </Field>
    {/if}
  {/each}
  <div><Button type="submit" {reason}>{waiting ? "Waiting…" : action}</Button></div>
</form>

<div aria-live="polite">
  {#if response}<Answer {...response} {nodeName} />{/if}
</div>

<style>
  form {
    display: grid;
    gap: var(--space-3);
    max-width: var(--size-dialog);
    margin-top: var(--space-3);
  }
</style>
