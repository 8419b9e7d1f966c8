<!-- @component Mounts of a stack: which have history, a second computer and a backup. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { MOUNT_CLASSES, systemLast } from "$lib/format/mounts";
  import { bytes } from "$lib/format/number";
  import { ago } from "$lib/format/time";
  import type { MountClass } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { readMounts, setMountClass } from "$lib/state/mounts";
  import { repeat } from "$lib/state/repeat";

  type Props = { name: string };
  const { name }: Props = $props();

  /** Polling interval. Each poll reads the list of files of a snapshot, and asks every member. */
  const POLL_MS = 15_000;
  const ACTIONS = {
    data: "Protect",
    shared: "Follow its owner",
    network_share: "Allow failover",
    stays_here: "Keep here",
    system: "Use each computer's own",
  } as const satisfies Record<MountClass, string>;

  let result = $state.raw<Awaited<ReturnType<typeof readMounts>>>();
  let isChanging = $state(false);

  $effect(() => {
    const stack = name;
    if (isChanging) return undefined;
    return repeat(
      POLL_MS,
      () => readMounts(stack),
      (next) => (result = next),
    );
  });

  async function choose(source: string, choice: MountClass) {
    isChanging = true;
    await setMountClass(name, source, choice);
    isChanging = false;
  }
</script>

{#snippet mark(present: string | false, absent: string)}
  <StatusMark
    tone={present === false ? "idle" : "ok"}
    label={present === false ? absent : present}
  />
{/snippet}

{#if result && !result.ok}
  <Section title="Mounts" card>
    <p class="quiet">
      Covey could not check how these folders are protected. {result.text}
    </p>
  </Section>
{:else if result && result.value.length > 0}
  <Section title="Mounts" card>
    <ul>
      {#each systemLast(result.value) as mount (mount.source)}
        {const { source, snapshot, backup } = $derived(mount)}
        <!-- A socket has no files, and a shared folder is protected by the stack that owns it. -->
        {const hasOwnFiles = $derived(
          mount.class !== "shared" && !mount.choices.includes("system"),
        )}
        <li aria-label={source}>
          <div class="what">
            <code>{source}</code>
            {#if mount.bytes !== null}<span class="quiet">{bytes(mount.bytes)}</span>{/if}
            <p>{MOUNT_CLASSES[mount.class].label}: {mount.reason}</p>
          </div>
          {#if mount.class === "data"}
            {@render mark(snapshot !== null && "Snapshots", "No snapshot yet")}
            {@render mark(mount.has_second_copy && "Second computer", "No current copy elsewhere")}
          {:else if hasOwnFiles && mount.class !== "system"}
            <StatusMark tone="warn" label="No snapshots or copy" />
          {/if}
          {#if hasOwnFiles && mount.class !== "system"}
            {@render mark(backup !== null && `Backed up ${ago(backup, now())}`, "No backup")}
          {/if}
          {#each mount.choices.filter((choice) => choice !== mount.class) as choice (choice)}
            <Confirm
              action={ACTIONS[choice]}
              sentence="{MOUNT_CLASSES[choice]
                .hint} Your files stay where they are, and {name} restarts."
              reason={isChanging ? "A change is in progress." : adminReason()}
              onconfirm={() => choose(source, choice)}
            >
              {ACTIONS[choice]}…
            </Confirm>
          {/each}
        </li>
      {/each}
    </ul>
  </Section>
{/if}

<style>
  ul {
    display: grid;
    gap: var(--space-2);
    font-size: var(--text-small);
  }

  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-3);
    padding-top: var(--space-2);
    border-top: var(--border-thin) solid var(--color-line);
  }

  .what {
    flex: 1 1 var(--size-inspector);
    min-width: 0;
    overflow-wrap: anywhere;
  }

  .what code {
    margin-right: var(--space-2);
  }

  .what p {
    color: var(--color-text-soft);
  }
</style>
