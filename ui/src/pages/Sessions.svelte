<!-- @component Sessions, or the page of one session. -->
<script lang="ts">
  import Plus from "@lucide/svelte/icons/plus";

  import Button from "$design/Button.svelte";
  import Dossier from "$design/Dossier.svelte";
  import Empty from "$design/Empty.svelte";
  import FilterBar from "$design/FilterBar.svelte";
  import Segments from "$design/Segments.svelte";
  import AskModels from "$features/sessions/AskModels.svelte";
  import Records from "$features/sessions/Records.svelte";
  import SessionPage from "$features/sessions/SessionPage.svelte";
  import SessionsTable from "$features/sessions/SessionsTable.svelte";
  import StartSession from "$features/sessions/StartSession.svelte";
  import { count } from "$lib/format/number";
  import {
    candidatesOf,
    canTakePart,
    describeProtocol,
    presetOf,
    protocolLabel,
    readSession,
    type SessionPreset,
    STATES,
  } from "$lib/format/session";
  import { operatorReason, workerReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { models } from "$lib/state/models.svelte";
  import { notify } from "$lib/state/notices.svelte";
  import { Place } from "$lib/state/place";
  import { inspect, pageHref, route, setQuery, takeIntent } from "$lib/state/route.svelte";
  import { sessions } from "$lib/state/sessions.svelte";

  /** Id in the route that stands for a session imported from a file. */
  const FILE_ROUTE_ID = "file";

  const id = $derived(route().id);
  const sessionId = $derived(id === null || id === FILE_ROUTE_ID ? null : Number(id));
  const nodeName = (id: string) => cluster.nodeName(id);

  $effect(() => sessions.start(() => sessionId));

  /** Initial values of the form for a new session; null while it is closed. */
  let formPreset = $state.raw<SessionPreset | "new" | null>(null);
  let isAsking = $state(false);
  $effect(() => {
    if (takeIntent("start")) formPreset = "new";
    else if (takeIntent("ask")) isAsking = true;
  });
  $effect(() => (isAsking || formPreset !== null ? models.start() : undefined));

  const VIEWS = [
    { value: "all", label: "All", hint: "Running and ended sessions" },
    { value: "running", label: "Running", hint: "Running sessions only" },
    { value: "participants", label: "Participants", hint: "How agents did in past sessions" },
  ] as const;
  const view = $derived(VIEWS.find(({ value }) => value === route().query["view"])?.value ?? "all");
  const text = $derived((route().query["q"] ?? "").toLowerCase());
  const rows = $derived(
    (sessions.rows ?? []).filter(
      ({ subject, protocol, state, tags }) =>
        (view !== "running" || state === "running") &&
        (text === "" ||
          `${subject} ${protocolLabel(protocol)} ${STATES[state].label} ${tags.join(" ")}`
            .toLowerCase()
            .includes(text)),
    ),
  );
  const records = $derived(sessions.records?.filter(({ agent }) => agent.includes(text)));
  $effect(() => (view === "participants" ? sessions.followRecords() : undefined));

  let picker = $state<HTMLInputElement>();
  let importedSession = $state.raw<ReturnType<typeof readSession>>();
  const selectedSession = $derived(
    id === FILE_ROUTE_ID
      ? importedSession
      : sessions.selected?.row.id === sessionId
        ? sessions.selected
        : undefined,
  );
  /** Reason why the session in the route cannot be shown. */
  const loadFault = $derived(
    // An invalid id in the route yields NaN, which `Object.is` matches and `===` does not.
    Object.is(sessions.missing?.session, sessionId) ? sessions.missing?.why : undefined,
  );
  const agents = $derived(cluster.agents.filter(canTakePart));
  const modelNames = $derived([...new Set(models.catalog?.models.map(({ model }) => model))]);
  const candidates = $derived(candidatesOf(agents, modelNames, cluster.nodes));

  async function repeatSession(session: Parameters<typeof presetOf>[0]) {
    const place = new Place();
    const subject = await sessions.subjectOf(session);
    if (subject !== undefined && place.isCurrent())
      formPreset = presetOf(session, subject, cluster.nodes);
  }

  async function openStarted(request: ReturnType<typeof sessions.begin>) {
    const place = new Place();
    const result = await request;
    if (result.ok && place.isCurrent()) inspect(String(result.value.session));
    return result;
  }

  async function importFile(file: File | undefined) {
    if (file === undefined) return;

    const place = new Place();
    importedSession = readSession(await file.text());
    if (importedSession === undefined) notify("bad", `${file.name} is not an exported session.`);
    else if (place.isCurrent()) inspect(FILE_ROUTE_ID);
  }

  let isStartingSamples = $state(false);
  const samplesReason = $derived(isStartingSamples ? "In progress." : operatorReason());

  async function startSamples(): Promise<string[]> {
    isStartingSamples = true;
    const names = await sessions.startSamples();
    isStartingSamples = false;
    return names;
  }

  async function trySamples() {
    const place = new Place();
    const participants = await startSamples();
    if (participants.length > 0 && place.isCurrent())
      formPreset = { protocol: "vote", participants };
  }
</script>

{#if selectedSession}
  {#if loadFault}<p class="note" role="alert">This page is not current. {loadFault}</p>{/if}
  {#key id}
    <SessionPage
      session={selectedSession}
      {nodeName}
      exported={id === FILE_ROUTE_ID}
      permitted={id !== FILE_ROUTE_ID && operatorReason() === null}
      oncancel={() => sessions.cancel(selectedSession.row.id)}
      onrate={(...rating) => sessions.assess(selectedSession.row.id, ...rating)}
      onrepeat={workerReason() === null &&
      (id !== FILE_ROUTE_ID || selectedSession.subject_bytes === undefined)
        ? () => repeatSession(selectedSession)
        : undefined}
      onsubject={() => sessions.subjectOf(selectedSession)}
    />
  {/key}
{:else if id !== null}
  <Dossier
    title="Session"
    lead={id === FILE_ROUTE_ID
      ? "The exported session is no longer open."
      : (loadFault ?? "Loading…")}
    parent={{ label: "Sessions", href: pageHref("sessions") }}
  />
{:else}
  <div class="list">
    <FilterBar
      title={view === "participants" ? "Participants" : "Sessions"}
      note={count(view === "participants" ? (records?.length ?? 0) : rows.length)}
      text={route().query["q"] ?? ""}
      placeholder={view === "participants" ? "Agent" : "Subject, kind, state or tag"}
      ontext={(q) => setQuery({ q })}
      onclear={text === "" ? undefined : () => setQuery({ q: null })}
    >
      <Segments
        label="View"
        options={VIEWS}
        value={view}
        onchange={(view) => setQuery({ view: view === "all" ? null : view })}
      />
      {#snippet tools()}
        <input
          bind:this={picker}
          type="file"
          accept="application/json"
          hidden
          onchange={({ currentTarget }) => {
            void importFile(currentTarget.files?.[0]);
            currentTarget.value = "";
          }}
        />
        <Button onclick={() => picker?.click()}>Open file…</Button>
        <Button reason={workerReason()} aria-haspopup="dialog" onclick={() => (isAsking = true)}>
          Ask the models…
        </Button>
        <Button
          look="primary"
          reason={workerReason()}
          aria-haspopup="dialog"
          onclick={() => (formPreset = "new")}
        >
          <Plus aria-hidden="true" />Start a session
        </Button>
      {/snippet}
    </FilterBar>
    {#if sessions.rows === undefined || (view === "participants" && records === undefined)}
      <p class="quiet note" role="status">{sessions.fault ?? "Loading…"}</p>
    {:else if view === "participants" && records}
      <Records {records} onselect={inspect} />
    {:else if sessions.rows.length === 0}
      <Empty
        title="No sessions yet"
        text="In a session, language models, people and agents answer a question, vote or review a text, and you read who said what."
      >
        <div class="ways">
          {#if agents.length === 0}
            <Button look="primary" reason={samplesReason} onclick={trySamples}>
              Try a vote with sample agents
            </Button>
            <p class="quiet">
              Starts three small agents, which vote by how busy their computer is.
            </p>
          {/if}
          <ul>
            {#each sessions.protocols as { name, description } (name)}
              <li>
                <Button
                  reason={workerReason()}
                  aria-haspopup="dialog"
                  onclick={() => (formPreset = { protocol: name })}>{protocolLabel(name)}</Button
                >
                <p class="quiet">{describeProtocol(name, description)}</p>
              </li>
            {/each}
          </ul>
        </div>
      </Empty>
    {:else if rows.length === 0}
      <Empty title="No matching sessions" text="Change the filter, or show all sessions." />
    {:else}
      <SessionsTable {rows} onselect={inspect} />
    {/if}
  </div>
{/if}

{#if formPreset !== null}
  <StartSession
    protocols={sessions.protocols}
    {candidates}
    preset={formPreset === "new" ? undefined : formPreset}
    onbegin={(plan) => openStarted(sessions.begin(plan))}
    onsamples={startSamples}
    {samplesReason}
    onclose={() => (formPreset = null)}
  />
{/if}
{#if isAsking}
  <AskModels
    models={modelNames}
    onask={(request) => openStarted(sessions.ask(request))}
    onclose={() => (isAsking = false)}
  />
{/if}

<style>
  .note {
    padding: var(--space-4);
  }

  .ways {
    display: grid;
    justify-items: center;
    gap: var(--space-4);
  }

  .list {
    display: flex;
    flex-direction: column;
    height: 100%;
    overflow: hidden auto;
  }

  .list > :global(.empty) {
    flex: 1 0 auto;
    min-height: 0;
  }

  ul {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(var(--size-card), 1fr));
    gap: var(--space-3);
    width: min(var(--size-dialog-wide), 80vw);
    text-align: left;
  }

  li {
    display: grid;
    align-content: start;
    justify-items: start;
    gap: var(--space-2);
    padding: var(--space-3);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }
</style>
