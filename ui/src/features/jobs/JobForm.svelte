<!-- @component Form of a single job, or of one job for each of many files. -->
<script lang="ts">
  import Columns from "$design/Columns.svelte";
  import Segments from "$design/Segments.svelte";
  import TextField from "$design/TextField.svelte";
  import { confinementFault, confinementField } from "$features/files/confinement";
  import ConfinementFields from "$features/files/ConfinementFields.svelte";
  import PathField from "$features/files/PathField.svelte";
  import PathList from "$features/files/PathList.svelte";
  import { maps } from "$lib/state/maps.svelte";
  import { tryCommand } from "$lib/state/commands";

  import ComputerField from "./ComputerField.svelte";
  import Environment from "./Environment.svelte";
  import FormDialog from "./FormDialog.svelte";
  import Limits from "./Limits.svelte";
  import MapCommand from "./MapCommand.svelte";
  import MapPreview from "./MapPreview.svelte";
  import { envOf, limitsFault, limitsOf, optionsOf, toName, variablesFault } from "./options";
  import { OVERWRITE_FAULT, overwritesInput, toTemplate } from "./placeholders";

  const SOURCES = [
    { value: "folder", label: "All in a folder" },
    { value: "files", label: "Chosen files" },
  ] as const;

  type Props = { isMap: boolean; onclose: () => void };
  const { isMap, onclose }: Props = $props();

  let source = $state<"folder" | "files">("folder");
  let folder = $state("");
  let pattern = $state("");
  let paths = $state<string[]>([]);
  let sharedFile = $state("");
  let command = $state("");
  let results = $state("");
  let name = $state("");
  let options = $state(optionsOf());

  const filled = (text: string) => (text.trim() === "" ? [] : [text.trim()]);
  const map = $derived({
    command: toTemplate(command),
    inputs: source === "folder" ? filled(folder) : [...paths],
    ...(source === "folder" && pattern.trim() !== "" ? { pattern: pattern.trim() } : {}),
  });

  function findFault(): string | null {
    if (isMap && map.inputs.length === 0) return "Choose the files.";
    if (command.trim() === "") return "Enter a command.";
    if (isMap && results.trim() === "") return "Choose a folder for the results.";
    return confinementFault(options.confinement) ?? variablesFault(options) ?? limitsFault(options);
  }

  /** Returns `true` if an input has the extension. Under a pattern, the first inputs decide. */
  async function hasInput(extension: string): Promise<boolean> {
    if (source === "files") return paths.some((path) => path.endsWith(extension));
    const request = { pattern: `*${extension}`, ...map, command: "echo {/}" };
    const result = await tryCommand("map.preview", request);
    const lines = result.ok ? result.value.commands : [];
    return lines.some((line) => line.replace(/['"]+$/u, "").endsWith(extension));
  }

  async function submit() {
    if (isMap && (await overwritesInput(map.command, hasInput))) return OVERWRITE_FAULT;
    return (
      findFault() ??
      (await maps.run({
        ...(isMap ? { ...map, files: filled(sharedFile) } : { command, inputs: [], files: paths }),
        ...(toName(name) === "" ? {} : { name: toName(name) }),
        ...(results.trim() === "" ? {} : { results: results.trim() }),
        ...(options.node === "" ? {} : { node: options.node }),
        env: envOf(options),
        secrets: options.secrets,
        ...confinementField(options.confinement),
        ...limitsOf(options),
      }))
    );
  }
</script>

<FormDialog
  title={isMap ? "Job for many files" : "Run a job"}
  action="Start"
  onsubmit={submit}
  {onclose}
>
  {#if isMap}
    <div>
      <Segments
        label="Source"
        options={SOURCES}
        value={source}
        onchange={(value) => (source = value)}
      />
    </div>
    {#if source === "folder"}
      <PathField label="Folder with the files" kind="folder" bind:value={folder} />
      <TextField
        label="Only names like"
        placeholder="All files, or for example *.wav"
        bind:value={pattern}
      />
    {:else}
      <PathList label="Files" bind:paths />
    {/if}
    <MapCommand bind:value={command} />
    {#if map.inputs.length > 0}<MapPreview request={map} />{/if}
  {:else}
    <TextField
      label="Command"
      code
      placeholder="python3 report.py"
      hint="Runs in a new folder that has copies of the files below."
      bind:value={command}
    />
    <PathList label="Files that the command needs" bind:paths />
  {/if}
  <PathField
    label="Folder for the results"
    kind="folder"
    hint="Files that the command creates or changes are saved here. Your own files are never overwritten.{isMap
      ? ''
      : ' Without a folder, you can download them for a week.'}"
    bind:value={results}
  />
  <Columns>
    <ComputerField any={isMap ? "All computers" : "The least busy one"} bind:value={options.node} />
    <TextField label="Name" placeholder="Optional" bind:value={name} />
  </Columns>
  {#if isMap}
    <PathField
      label="Script that every job needs"
      kind="file"
      hint="Optional. It is copied beside each file."
      bind:value={sharedFile}
    />
  {/if}
  <ConfinementFields bind:draft={options.confinement} />
  <Environment bind:options />
  <Limits bind:options />
</FormDialog>
