<!-- @component Fields of the program: source, image or command, and port. -->
<script lang="ts">
  import Columns from "$design/Columns.svelte";
  import Field from "$design/Field.svelte";
  import NumberField from "$design/NumberField.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import type { PortProtocol, Stdio } from "$lib/ipc/bindings";

  import type { Faults } from "./faults";
  import ProgramFiles from "./ProgramFiles.svelte";
  import { type Draft, defaultStartTimeoutMs } from "./spec";

  type Props = {
    draft: Draft;
    faults: Faults;
    /** True once the form was submitted. Before that, an empty field shows no error. */
    tried: boolean;
  };
  let { draft = $bindable(), faults, tried }: Props = $props();

  const COMMANDS = {
    web: {
      example: "python3 -m http.server ${PORT} --bind 127.0.0.1",
      hint: "From the files below or the PATH of the node. ${PORT} stands for the port.",
    },
    program: {
      example: "python3 agent.py --fast",
      hint: "From the files below or the PATH of the node.",
    },
  };
  const STREAMS = {
    log: { label: "Output is a log", hint: "Standard output and standard error go to the log." },
    json_rpc: {
      label: "Accepts messages (JSON-RPC)",
      hint: "One message per line on standard input and output. Standard error is the log.",
    },
    mcp: {
      label: "Tools for assistants (MCP)",
      hint: "The program is an MCP server. Standard error is the log.",
    },
  } as const satisfies Record<Stdio, { label: string; hint: string }>;
  const PROTOCOLS = {
    "": { label: "None" },
    http: { label: "HTTP", hint: "Opens at one address on every computer." },
    tcp: { label: "TCP", hint: "Opens at localhost under one number on every computer." },
    mcp: { label: "MCP", hint: "Tools for coding assistants and other clients, over HTTP." },
    openai: { label: "Models", hint: "Language models in the API of OpenAI, over HTTP." },
  } as const satisfies Record<PortProtocol | "", { label: string; hint?: string }>;

  const texts = $derived(COMMANDS[draft.template === "web" ? "web" : "program"]);
  const folder = $derived(draft.folder.trim());

  /** Suggests the command for a chosen file. An HTML page gets a web server. */
  function commandOf(file: string): string {
    if (file.endsWith(".html")) return COMMANDS.web.example;
    return file.endsWith(".py") ? `python3 ${file}` : `./${file}`;
  }

  function setProtocol(protocol: Draft["protocol"]) {
    if (draft.startMs === defaultStartTimeoutMs(draft.protocol))
      draft.startMs = defaultStartTimeoutMs(protocol);
    draft.protocol = protocol;
  }

  /** Fills empty fields from the first file that was picked. */
  function suggest(file: string) {
    if (draft.command === "") draft.command = commandOf(file);
    if (draft.name !== "") return;
    draft.name = file
      .toLowerCase()
      .replace(/\.[a-z0-9]+$/, "")
      .replaceAll(/[^a-z0-9._-]+/g, "-");
  }
</script>

{#if draft.template === "python"}
  <Field
    label="agent.py"
    hint="JSON-RPC 2.0 on standard input and output, one message per line. The first is initialize. Standard error is the log."
  >
    {#snippet children({ id, describedby })}
      <textarea
        {id}
        rows="14"
        bind:value={draft.source}
        aria-describedby={describedby}
        spellcheck="false"></textarea>
    {/snippet}
  </Field>
{:else}
  {#if draft.template === "container"}
    <TextField
      label="Image"
      hint="A computer without the image pulls it."
      fault={tried ? faults.image : undefined}
      bind:value={draft.image}
      placeholder="nginx:1"
      code
    />
  {:else}
    <TextField
      label="Command"
      hint={texts.hint}
      fault={tried ? faults.command : undefined}
      bind:value={draft.command}
      placeholder={texts.example}
      code
    />
  {/if}
  <Columns>
    {#if draft.template === "program"}
      <SelectField label="Input and output" options={STREAMS} bind:value={draft.stdio} />
    {/if}
    {#if draft.template !== "web"}
      <SelectField
        label="Protocol"
        options={PROTOCOLS}
        bind:value={() => draft.protocol, setProtocol}
      />
    {/if}
    {#if draft.protocol !== ""}
      <NumberField
        label="Port"
        hint={draft.template === "container"
          ? "Port in the container. Empty: automatic; the container gets the number as PORT."
          : "Empty: automatic. The program gets the number as PORT."}
        fault={faults.port}
        min={1}
        max={65_535}
        bind:value={draft.port}
        placeholder="Automatic"
      />
    {/if}
    {#if draft.template === "container"}
      <TextField
        label="Volumes"
        hint="For example notes:/data, separated by commas. They stay on their computer."
        fault={faults.volumes}
        bind:value={draft.volumes}
      />
    {:else}
      <TextField
        label="Working folder"
        hint={folder === ""
          ? "Empty: a new folder with the files below."
          : "The agent runs only on nodes that have this folder."}
        fault={faults.folder}
        bind:value={draft.folder}
      />
    {/if}
  </Columns>
  {#if folder === "" && draft.template !== "container"}
    <ProgramFiles bind:files={draft.files} onpick={suggest} />
  {/if}
{/if}
<label>
  <input type="checkbox" bind:checked={draft.data} />
  Keep the files in the folder COVEY_DATA when the agent moves or its computer is lost
</label>

<style>
  label {
    display: inline-flex;
    align-items: center;
    gap: var(--space-1);
    font-size: var(--text-small);
  }
</style>
