<!-- @component Images of a stack: newer ones, how they are installed, and the way back. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { commandLineOf } from "$lib/format/shell";
  import { joinList } from "$lib/format/text";
  import { ago } from "$lib/format/time";
  import { adminReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { checkImages, pullImages, readImages, undoUpdate } from "$lib/state/images";
  import { repeat } from "$lib/state/repeat";

  import { IMAGE_STATES, undoSentence, updateSentence } from "./images";
  import UpdateChoice from "./UpdateChoice.svelte";

  type Props = { name: string };
  const { name }: Props = $props();

  /** Interval of the reads, which shows a trial of five seconds. */
  const POLL_INTERVAL_MS = 2_000;

  let result = $state.raw<Awaited<ReturnType<typeof readImages>>>();
  /** Description of the command that runs. */
  let progress = $state<string>();

  const view = $derived(result?.ok ? result.value : undefined);
  const reason = $derived(progress ?? adminReason());
  const outdated = $derived(
    (view?.services ?? []).filter((row) => row.state === "available").map((row) => row.service),
  );

  $effect(() =>
    repeat(
      POLL_INTERVAL_MS,
      () => readImages(name),
      (response) => (result = response),
    ),
  );

  async function reload() {
    result = await readImages(name);
  }

  async function follow(text: string, command: Promise<unknown>) {
    progress = text;
    await command;
    await reload();
    progress = undefined;
  }

  const update = (services: string[]) => follow("Downloading…", pullImages(name, services));
  const updateLine = (services: string[]) =>
    [commandLineOf("agent.pull", name), ...services].join(" --service ");
</script>

<Section title="Updates" card>
  {#snippet tools()}
    <Button small {reason} onclick={() => follow("Checking…", checkImages(name))}>Check now</Button>
    {#if view && outdated.length > 1}
      <Confirm
        action="Update"
        look="primary"
        sentence={updateSentence(joinList(outdated).join(""), view.unprotected)}
        {reason}
        line={updateLine(outdated)}
        onconfirm={() => update(outdated)}
      >
        Update all…
      </Confirm>
    {/if}
  {/snippet}
  {#if result?.ok === false}
    <p role="alert">{result.text}</p>
  {:else if view}
    {const { undo, unprotected, checked, error } = $derived(view)}
    <div class="parts">
      <ul>
        {#each view.services as row (row.service)}
          <li class="row" aria-label="Image of {row.service}">
            <span class="text"><strong>{row.service}</strong> <code>{row.image}</code></span>
            <StatusMark {...IMAGE_STATES[row.state]} />
            {#if ["available", "skipped", "unchecked"].includes(row.state)}
              <Confirm
                action="Update"
                sentence={updateSentence(row.service, unprotected)}
                {reason}
                line={updateLine([row.service])}
                onconfirm={() => update([row.service])}
              >
                {row.state === "skipped" ? "Try again…" : "Update…"}
              </Confirm>
            {/if}
          </li>
        {/each}
      </ul>
      <p class="quiet">
        {#if progress}
          <span role="status">{progress}</span>
        {:else if checked !== null}
          Checked {ago(checked, now())}.
        {/if}
        {#if error}Could not check {error}{/if}
        {#if error !== null || checked === null}
          <a href="#/settings?tab=secrets&do=login">Add a login for private images</a>
        {/if}
      </p>
      {#if undo}
        <div class="row">
          <p class="text">Updated {joinList(undo.services).join("")} {ago(undo.at, now())}.</p>
          <Confirm
            action="Undo this update"
            sentence={undoSentence(name, undo, unprotected, now())}
            {reason}
            line="covey rollback {name} {undo.version}{undo.with_data ? ' --with-data' : ''}"
            onconfirm={() => follow("Undoing the update…", undoUpdate(name, undo))}
          >
            Undo this update…
          </Confirm>
          {#if undo.with_data}
            {const imagesOnly = $derived({ ...undo, with_data: false })}
            <Confirm
              action="Use the old images"
              sentence="{undoSentence(
                name,
                imagesOnly,
                [],
                now(),
              )} Your data stays as it is, but old software can't always read newer data."
              {reason}
              line="covey rollback {name} {undo.version}"
              onconfirm={() => follow("Undoing the update…", undoUpdate(name, imagesOnly))}
            >
              Undo images only…
            </Confirm>
          {/if}
        </div>
      {/if}
      <UpdateChoice {name} {view} onsaved={reload} />
    </div>
  {/if}
</Section>

<style>
  .parts,
  ul {
    display: grid;
    gap: var(--space-3);
    overflow-wrap: anywhere;
  }

  .row {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2) var(--space-3);
  }

  .text {
    flex: 1 1 var(--size-card);
  }

  a {
    text-decoration: underline;
  }
</style>
