<!-- @component Fields of the program: image or command, ports and volumes. -->
<script lang="ts">
  import CheckField from "$design/CheckField.svelte";
  import Columns from "$design/Columns.svelte";
  import NumberField from "$design/NumberField.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import PathField from "$features/files/PathField.svelte";
  import { APPROVAL_HINT } from "$lib/format/assistant";
  import { FILE_SERVER } from "$lib/format/program";
  import type { PortProtocol, Stdio } from "$lib/ipc/bindings";

  import type { Faults } from "./faults";
  import Rows from "./Rows.svelte";
  import {
    type Draft,
    defaultStartTimeoutMs,
    hasTools,
    isNamedVolume,
    newPort,
    type VolumeRow,
  } from "./spec";

  type Props = {
    draft: Draft;
    faults: Faults;
    /** True once the form was submitted. Before that, an empty field shows no error. */
    tried: boolean;
    /** Hides the fields that most web services do not need. */
    isBrief: boolean;
  };
  let { draft = $bindable(), faults, tried, isBrief }: Props = $props();

  const COMMANDS = {
    web: {
      example: FILE_SERVER,
      hint: "Your program must listen on the port in $PORT. You can also write ${PORT} in the command.",
    },
    program: {
      example: "python3 bot.py",
      hint: "Run one of the files that you add, or an installed program.",
    },
    mcp: { example: "uvx mcp-server-time", hint: "The command that an assistant would start." },
    container: { example: "", hint: "Leave it empty to use the image's default command." },
  };
  const STREAMS = {
    log: { label: "Output is a log", hint: "Everything that the program prints goes to the log." },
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
    "": { label: "None", hint: "Nothing connects to it over the network." },
    http: { label: "HTTP", hint: "Opens at one address on every computer." },
    tcp: { label: "TCP", hint: "Opens at localhost, on the same port on every computer." },
    mcp: { label: "MCP", hint: "Tools for coding assistants and other clients, over HTTP." },
    openai: { label: "Models", hint: "Language models with an OpenAI-compatible API, over HTTP." },
  } as const satisfies Record<PortProtocol | "", { label: string; hint?: string }>;

  const isContainer = $derived(draft.template === "container");
  const texts = $derived(COMMANDS[draft.template as keyof typeof COMMANDS]);
  const speaksHttp = $derived(draft.protocol !== "" && draft.protocol !== "tcp");

  function setProtocol(protocol: Draft["protocol"]) {
    if (!isContainer && draft.startMs === defaultStartTimeoutMs(draft.protocol))
      draft.startMs = defaultStartTimeoutMs(protocol);
    draft.protocol = protocol;
  }
</script>

{#if draft.template === "endpoint"}
  {#if draft.endpointPort === 0}
    <TextField label="Address of the API" code bind:value={draft.url} />
  {:else}
    <NumberField label="Port of the server" min={1} max={65_535} bind:value={draft.endpointPort} />
  {/if}
{:else}
  {#snippet command()}
    <TextField
      label="Command"
      hint={texts.hint}
      fault={tried ? faults.command : undefined}
      bind:value={draft.command}
      placeholder={texts.example === "" ? "" : `e.g. ${texts.example}`}
      code
    />
  {/snippet}
  {#if !isContainer}{@render command()}{/if}
  <Columns>
    {#if isContainer}
      <TextField
        label="Image"
        hint="A computer without the image downloads it."
        fault={tried ? faults.image : undefined}
        bind:value={draft.image}
        placeholder="e.g. nginx:1"
        code
      />
      {@render command()}
    {/if}
    {#if draft.template === "program"}
      <SelectField label="Input and output" options={STREAMS} bind:value={draft.stdio} />
    {/if}
    {#if draft.template === "program" || isContainer}
      <SelectField
        label="Protocol"
        options={PROTOCOLS}
        bind:value={() => draft.protocol, setProtocol}
      />
    {/if}
    {#if draft.protocol !== "" && !isBrief}
      <NumberField
        label="Port"
        hint={isContainer
          ? "The port inside the container, such as 80. If you leave it empty, Covey picks a port and sets $PORT."
          : "Set this only if your program always listens on the same port."}
        fault={faults.port}
        min={1}
        max={65_535}
        bind:value={draft.port}
        placeholder="Automatic"
      />
    {/if}
    {#if speaksHttp && !isBrief}
      <TextField
        label="Health check path"
        hint="Covey restarts the agent if this page fails. If you leave it empty, Covey only restarts it when the port is closed."
        fault={faults.healthPath}
        bind:value={draft.healthPath}
        placeholder="e.g. /health"
      />
    {/if}
    {#if !isContainer && !isBrief}
      <PathField
        label="Working folder"
        kind="folder"
        hint="Run in an existing folder instead of adding files. The folder gets no snapshots, and the agent can't fail over."
        error={faults.folder}
        bind:value={draft.folder}
      />
    {/if}
    {#if draft.protocol !== ""}
      <CheckField
        label="Open to phones and other devices"
        hint="Everybody on your network can then use it, without a password."
        bind:checked={draft.lan}
      />
    {/if}
  </Columns>
  {#if isContainer || draft.morePorts.length > 0}
    <Rows
      noun="port"
      hint="More ports that you can reach at localhost on every computer."
      fault={faults.morePorts}
      create={() => newPort(draft.morePorts)}
      bind:rows={draft.morePorts}
    >
      {#snippet fields(row)}
        <NumberField
          label="Further {row.protocol.toUpperCase()} port"
          min={1}
          max={65_535}
          placeholder="Automatic"
          bind:value={row.number}
        />
      {/snippet}
    </Rows>
  {/if}
  {#if isContainer}
    <Rows
      noun="volume"
      hint="A named volume gets snapshots and moves with the container. A folder (bind mount) gets no snapshots, and stays on its computer."
      fault={tried ? faults.volumes : undefined}
      create={(): VolumeRow => ({ key: "", value: "" })}
      bind:rows={draft.volumes}
    >
      {#snippet fields(row)}
        <TextField
          label="Volume or folder"
          placeholder="notes, or /srv/notes"
          code
          bind:value={row.key}
        />
        <TextField label="Path in the container" placeholder="/data" code bind:value={row.value} />
        {#if isNamedVolume(row)}
          <CheckField
            label="External"
            hint="Exists in Docker or Podman, and stays there."
            bind:checked={() => row.isExternal ?? false, (isOn) => (row.isExternal = isOn)}
          />
        {/if}
      {/snippet}
    </Rows>
  {/if}
{/if}
{#if hasTools(draft)}
  <TextField
    label="Tools that need approval"
    hint={APPROVAL_HINT}
    placeholder="e.g. send_email, delete_*"
    code
    bind:value={draft.approve}
  />
{/if}
