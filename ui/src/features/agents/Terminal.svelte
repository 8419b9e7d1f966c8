<!-- @component Terminal in a running agent: a shell, or one command. -->
<script lang="ts">
  import type { Terminal } from "@xterm/xterm";
  import { onDestroy, tick } from "svelte";

  import Button from "$design/Button.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import type { AgentView } from "$lib/ipc/bindings";
  import { ExecSession, toBinary } from "$lib/state/exec";
  import { Place } from "$lib/state/place";

  import { splitCommand } from "./spec";

  type Props = {
    /** The agent, or its replicas. */
    agents: readonly AgentView[];
    nodeName: (id: string) => string;
    /** Reason why this computer may not open a terminal. */
    reason: string | null;
  };
  const { agents, nodeName, reason }: Props = $props();

  /** True while a command runs. */
  let isOpen = $state(false);
  let chosenCopy = $state("");
  let chosenService = $state("");
  let command = $state("");
  let end = $state<string>();
  let hasScreen = $state(false);
  let screen = $state<HTMLElement>();
  let terminal: Terminal | undefined;
  let session: ExecSession | undefined;

  const placed = $derived(agents.filter(({ node }) => node !== null));
  const agent = $derived(placed.find(({ id }) => id === chosenCopy) ?? placed[0]);
  const copies = $derived(
    Object.fromEntries(
      placed.map(({ id, node }) => [id, { label: `${id} on ${nodeName(node ?? "")}` }]),
    ),
  );
  const services = $derived(
    agent?.runtime.kind === "project" ? Object.keys(agent.runtime.services) : [],
  );
  const service = $derived(services.find((name) => name === chosenService) ?? services[0]);

  onDestroy(() => {
    close();
    terminal?.dispose();
  });

  async function open(event: SubmitEvent) {
    event.preventDefault();
    if (agent === undefined || isOpen) return;
    const request = {
      name: agent.id,
      command: splitCommand(command),
      ...(service === undefined ? {} : { service }),
    };
    const opened = new ExecSession();
    [session, end, isOpen, hasScreen] = [opened, undefined, true, true];

    const place = new Place();
    const emulator = await createEmulator().catch(() => undefined);
    if (session !== opened) return emulator?.dispose();
    if (emulator === undefined) return finish("The terminal could not be loaded.");
    terminal = emulator;
    emulator.onData((text) => opened.type(toBinary(text)));
    emulator.onBinary((bytes) => opened.type(bytes));
    emulator.onResize(({ cols, rows }) => opened.resize(cols, rows));
    if (place.isCurrent()) emulator.focus();
    const size = { columns: emulator.cols, rows: emulator.rows };
    const show = (bytes: Uint8Array) => new Promise<void>((done) => emulator.write(bytes, done));
    const sentence = await opened.run({ ...request, terminal: size }, show);
    if (session === opened) finish(sentence);
  }

  async function createEmulator() {
    const [{ openEmulator }] = await Promise.all([import("$design/emulator"), tick()]);
    terminal?.dispose();
    terminal = undefined;
    return screen && openEmulator(screen);
  }

  function finish(sentence: string | undefined) {
    [session, end, isOpen] = [undefined, sentence, false];
  }

  function close() {
    session?.close();
    finish(undefined);
  }
</script>

<svelte:window onpagehide={close} />

{#if isOpen}
  <div class="row">
    <p class="quiet">Shift+Esc leaves the terminal. Leaving this agent's page stops the command.</p>
    <Button small onclick={close}>End the command</Button>
  </div>
{:else}
  <form onsubmit={open}>
    {#if placed.length > 1}
      <SelectField
        label="Copy"
        options={copies}
        bind:value={() => agent?.id ?? "", (id) => (chosenCopy = id)}
      />
    {/if}
    {#if services.length > 1}
      <SelectField
        label="Service"
        options={Object.fromEntries(services.map((name) => [name, { label: name }]))}
        bind:value={() => service ?? "", (name) => (chosenService = name)}
      />
    {/if}
    <TextField
      label="Command"
      hint="Runs where the agent runs, with its files, variables and secrets. Leave it empty to open a shell."
      code
      bind:value={command}
    />
    <div>
      <Button
        type="submit"
        look="primary"
        reason={reason ?? (agent ? null : "The agent is not running.")}
      >
        Open a terminal
      </Button>
    </div>
  </form>
{/if}
<p role="status">{end ?? ""}</p>
{#if hasScreen}
  <div class="frame"><div class="screen" bind:this={screen}></div></div>
{/if}

<style>
  form {
    display: grid;
    gap: var(--space-2);
  }

  .row {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-2);
  }

  .frame {
    margin-top: var(--space-2);
    padding: var(--space-2);
    overflow: hidden;
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
  }

  .frame:focus-within {
    outline: var(--border-focus) solid var(--color-focus);
  }

  .screen {
    height: var(--size-tall);
    background: var(--color-sunken);
    color: var(--color-text);
    font-family: var(--font-code);
    font-size: var(--text-body);
  }

  /* The style sheet of xterm.js paints the space below the last row black. */
  .screen :global(.xterm .xterm-viewport) {
    background: none;
  }
</style>
