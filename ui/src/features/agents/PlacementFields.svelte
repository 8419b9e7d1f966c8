<!-- @component Placement fields: permitted computers, affinity, replicas and state transfer. -->
<script lang="ts">
  import CheckField from "$design/CheckField.svelte";
  import NumberField from "$design/NumberField.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import AudienceField from "$features/audience/AudienceField.svelte";
  import type { PartitionClass, PlacementStrategy } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";

  import type { Faults } from "./faults";
  import Options from "./Options.svelte";
  import {
    type Draft,
    isBuiltin,
    keepsState,
    describePlacement,
    canSpreadByLabel,
    splitList,
  } from "./spec";

  type Props = {
    draft: Draft;
    faults: Faults;
    /** Returns `true` for the name of an agent or a replicated service. */
    known: (name: string) => boolean;
  };
  let { draft = $bindable(), faults, known }: Props = $props();

  const STRATEGIES = {
    rendezvous: { label: "Automatic", hint: "Spreads agents by the weight of the computers." },
    least_loaded: { label: "Least loaded", hint: "The computer with the most idle CPU." },
    spread: {
      label: "Spread",
      hint: "The computer with the fewest agents, and copies on different computers.",
    },
    pinned: { label: "Pinned", hint: "Only the computer chosen above." },
    random: { label: "Random", hint: "Any suitable computer." },
    auction: { label: "Auction", hint: "The computer with the lowest price." },
  } as const satisfies Record<PlacementStrategy, { label: string; hint: string }>;
  const CLASSES = {
    witnessed: {
      label: "Wait for evidence",
      hint: "Starts elsewhere once its computer is known to be lost, not when the router restarts.",
    },
    any_partition: {
      label: "Run on every side",
      hint: "When the network is back, only one copy keeps running. Changes made by the other copies are lost.",
    },
    majority_only: {
      label: "Larger side only",
      hint: "Waits unless its computer can reach a majority of your computers.",
    },
    exclusive: {
      label: "At most one",
      hint: "Never runs on two computers at once.",
    },
  } as const satisfies Record<PartitionClass, { label: string; hint: string }>;
  const SYSTEMS = {
    "": { label: "Any" },
    linux: { label: "Linux" },
    macos: { label: "macOS" },
    windows: { label: "Windows", hint: "Takes snapshots only after the program has stopped." },
    "linux,macos": { label: "Linux and macOS", hint: "Its data may move between the systems." },
    "linux,macos,windows": {
      label: "Linux, macOS and Windows",
      hint: "Its data may move between the systems. Windows takes snapshots only after the program has stopped.",
    },
  };
  const HANDOFF_OPTIONS = {
    no: { label: "No", hint: "What it holds in memory is lost when it restarts or moves." },
    yes: { label: "Yes", hint: "Kept through restarts, updates, moves and failovers." },
  };
  const REDISTRIBUTE_OPTIONS = { no: { label: "Stay" }, yes: { label: "Move if chosen" } };

  const unknownAgents = $derived(splitList(draft.near).filter((name) => !known(name)));
  const nearHint = $derived(
    unknownAgents.length > 0
      ? `Waits for ${unknownAgents.join(", ")}, which ${unknownAgents.length === 1 ? "does" : "do"} not exist yet.`
      : "Run on the same computer as these agents, once they are running. Separate names with commas.",
  );
  const systems = $derived(
    // A specification may list several systems.
    draft.os in SYSTEMS ? SYSTEMS : { ...SYSTEMS, [draft.os]: { label: draft.os } },
  );
</script>

<Options
  title="Placement"
  note={describePlacement(draft)}
  faults={[faults.replicas, faults.name, faults.near, faults.apart, faults.class]}
>
  <NumberField
    label="Copies"
    hint={draft.replicas > 1
      ? `Named ${draft.name}.1 to ${draft.name}.${draft.replicas}.`
      : "Each copy has its own name and computer."}
    fault={faults.replicas ?? faults.name}
    min={1}
    max={256}
    bind:value={draft.replicas}
  />
  {#if canSpreadByLabel(draft)}
    <TextField
      label="Spread by label"
      hint="A label, such as room. Leave it empty to spread by computer."
      bind:value={draft.spreadBy}
    />
  {/if}
  <TextField label="Same computer as" hint={nearHint} fault={faults.near} bind:value={draft.near} />
  <TextField
    label="Different computer from"
    hint="Never share a computer with these agents. Separate names with commas."
    fault={faults.apart}
    bind:value={draft.apart}
  />
  <SelectField label="Placement strategy" options={STRATEGIES} bind:value={draft.strategy} />
  {#if !isBuiltin(draft.template)}
    <CheckField
      label="Its mounts have the same files on all computers"
      hint="Choose this if the files are on a NAS, for example. Otherwise an agent that writes to a folder or an external volume stays on its computer."
      bind:checked={draft.sharedFolders}
    />
  {/if}
  <TextField
    label="Required labels"
    hint="For example room=lab, or gpu with any value."
    bind:value={draft.labels}
  />
  <AudienceField
    label="Who may keep its snapshots and log"
    owner={cluster.self?.id}
    bind:audience={draft.keepers}
  />
  <SelectField label="Operating system" options={systems} bind:value={draft.os} />
  <SelectField
    label="During a network split"
    options={CLASSES}
    fault={faults.class}
    bind:value={draft.class}
  />
  {#if draft.stdio === "json_rpc" && !draft.data}
    <SelectField
      label="Keep state"
      options={HANDOFF_OPTIONS}
      bind:value={
        () => (draft.handoff ? "yes" : "no"), (choice) => (draft.handoff = choice === "yes")
      }
    />
  {/if}
  {#if keepsState(draft)}
    <SelectField
      label="When a computer joins"
      hint="A new computer can take over its share of the agents."
      options={REDISTRIBUTE_OPTIONS}
      bind:value={
        () => (draft.redistribute ? "yes" : "no"),
        (choice) => (draft.redistribute = choice === "yes")
      }
    />
  {/if}
</Options>
