<!-- @component Rarely changed options: restarts, limits, group and dependencies. -->
<script lang="ts">
  import NumberField from "$design/NumberField.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { UNLIMITED_MIB } from "$lib/format/agent";
  import type { GroupStrategy, OnLoss, RestartPolicy } from "$lib/ipc/bindings";

  import AddressFields from "./AddressFields.svelte";
  import type { Faults } from "./faults";
  import Options from "./Options.svelte";
  import { type Draft, MAX_STOP_MS, defaultStopTimeoutMs } from "./spec";

  type Props = { draft: Draft; faults: Faults };
  let { draft = $bindable(), faults }: Props = $props();

  const POLICIES = {
    permanent: { label: "Always" },
    transient: { label: "On failure" },
    temporary: { label: "Never" },
  } as const satisfies Record<RestartPolicy, { label: string }>;
  const GROUP_STRATEGIES = {
    one_for_one: { label: "None" },
    one_for_all: { label: "All members of the group" },
    rest_for_one: { label: "Members with a lower start order" },
  } as const satisfies Record<GroupStrategy, { label: string }>;
  const ON_LOSS_OPTIONS = {
    ignore: { label: "Keep running" },
    stop: { label: "Stop until it runs again" },
    restart: { label: "Restart once it runs again" },
  } as const satisfies Record<OnLoss, { label: string }>;
</script>

<Options
  title="More options"
  faults={[
    faults.hosts,
    faults.published,
    faults.origins,
    faults.healthTimeout,
    faults.memory,
    faults.cpu,
    faults.start,
    faults.stop,
    faults.group,
    faults.order,
    faults.dependsOn,
  ]}
>
  {#if draft.protocol !== ""}
    <AddressFields bind:draft {faults} />
    <TextField
      label="Other pages that may use it"
      hint="List the agents or addresses whose web pages may call this service. Covey blocks requests from other pages."
      fault={faults.origins}
      bind:value={draft.origins}
      placeholder="e.g. shop, http://localhost:3000"
    />
  {/if}
  {#if draft.protocol !== "tcp" && draft.protocol !== "" && draft.healthPath.trim() !== ""}
    <NumberField
      label="Health check timeout (ms)"
      hint="If your server handles one request at a time, allow enough time for its slowest request."
      fault={faults.healthTimeout}
      min={100}
      max={86_400_000}
      bind:value={draft.healthMs}
      placeholder="5000"
    />
  {/if}
  {#if draft.protocol === "http" || draft.probes !== ""}
    <TextField
      label="Probe path"
      hint="Covey requests this page about once a minute, and tells you if it stops working. Enter “off” for no probes."
      bind:value={draft.probes}
      placeholder="/"
    />
  {/if}
  <SelectField
    label="Restart policy"
    hint={draft.policy === "permanent" && draft.group.trim() === ""
      ? "After 5 restarts in a minute, Covey tries every 10 seconds."
      : "Up to 5 restarts per minute, then the agent fails."}
    options={POLICIES}
    bind:value={draft.policy}
  />
  <NumberField
    label="Memory limit (MiB)"
    hint={draft.memoryMib === null ? "No limit." : "Covey stops the agent if it uses more."}
    fault={faults.memory}
    min={1}
    max={UNLIMITED_MIB}
    bind:value={draft.memoryMib}
  />
  <NumberField
    label="CPU limit (%)"
    hint={draft.cpuPercent === null
      ? "No limit."
      : "100 is one CPU core. Covey slows the agent down at this limit."}
    fault={faults.cpu}
    min={1}
    bind:value={draft.cpuPercent}
  />
  <NumberField
    label="Startup timeout (ms)"
    hint={draft.protocol === ""
      ? "Until the agent answers initialize."
      : "Until the program listens on its port."}
    fault={faults.start}
    min={1}
    max={3_600_000}
    bind:value={draft.startMs}
  />
  <NumberField
    label="Stop timeout (ms)"
    hint="How long the program gets to save and exit before Covey kills it."
    fault={faults.stop}
    min={0}
    max={MAX_STOP_MS}
    bind:value={draft.stopMs}
    placeholder={String(defaultStopTimeoutMs(draft))}
  />
  <TextField
    label="Skills"
    hint="The kinds of tasks that this agent accepts, separated by commas."
    bind:value={draft.capabilities}
  />
  <TextField
    label="Group"
    hint="Members of a group start in order."
    fault={faults.group}
    bind:value={draft.group}
  />
  {#if draft.group.trim() !== ""}
    <SelectField
      label="Restart together with"
      hint="A failure there also restarts this agent."
      options={GROUP_STRATEGIES}
      bind:value={draft.groupStrategy}
    />
    <NumberField
      label="Start order"
      hint="Lower numbers start first."
      fault={faults.order}
      min={0}
      bind:value={draft.groupOrder}
    />
  {/if}
  <TextField
    label="Depends on"
    hint="Agents that must run first, separated by commas."
    fault={faults.dependsOn}
    bind:value={draft.dependsOn}
  />
  {#if draft.dependsOn.trim() !== ""}
    <SelectField
      label="If a dependency stops"
      options={ON_LOSS_OPTIONS}
      bind:value={draft.onLoss}
    />
  {/if}
</Options>
