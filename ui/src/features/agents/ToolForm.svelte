<!-- @component Form of a tool, generated from the schema of its arguments, with the response. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import type { ToolView } from "$lib/ipc/bindings";
  import { callAgent } from "$lib/state/commands";

  import Answer from "./Answer.svelte";
  import { type Argument, argumentsOf, valuesOf } from "./schema";

  type Props = { tool: ToolView; running: boolean; nodeName: (id: string) => string };
  const { tool, running, nodeName }: Props = $props();

  const texts = $state<Record<string, string>>({});
  let waiting = $state(false);
  let result = $state.raw<Awaited<ReturnType<typeof callAgent>>>();

  const args = $derived(argumentsOf(tool.schema));
  const parsed = $derived(valuesOf(args, texts));
  const missingArgument = $derived(args.find(({ name, required }) => required && !texts[name]));
  const reason = $derived.by(() => {
    if (missingArgument) return `Enter ${missingArgument.name}.`;
    return running ? null : "The agent is not running.";
  });

  function labelOf({ name, type, choices, required }: Argument): string {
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
    waiting = true;
    result = await callAgent(tool.agent, tool.name, parsed.values);
    waiting = false;
  }
</script>

<form onsubmit={send}>
  {#each args as arg (arg.name)}
    {@const label = labelOf(arg)}
    {@const fault = parsed.faults[arg.name]}
    {@const text = () => texts[arg.name] ?? ""}
    {@const change = (text: string) => (texts[arg.name] = text)}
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
            spellcheck="false"></textarea>
        {/snippet}
      </Field>
    {/if}
  {/each}
  <div><Button type="submit" {reason}>{waiting ? "Running…" : "Run"}</Button></div>
</form>

<div aria-live="polite">
  {#if result}<Answer call={tool.name} {result} {nodeName} />{/if}
</div>

<style>
  form {
    display: grid;
    gap: var(--space-3);
    margin-top: var(--space-3);
  }
</style>
