<!-- @component Sessions, or the page of one session. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Dossier from "$design/Dossier.svelte";
  import Empty from "$design/Empty.svelte";
  import FilterBar from "$design/FilterBar.svelte";
  import NameOffer from "$features/people/NameOffer.svelte";
  import ApproveStep from "$features/sessions/ApproveStep.svelte";
  import AskModels from "$features/sessions/AskModels.svelte";
  import FirstSession from "$features/sessions/FirstSession.svelte";
  import MoreSessions from "$features/sessions/MoreSessions.svelte";
  import Records from "$features/sessions/Records.svelte";
  import SessionPage from "$features/sessions/SessionPage.svelte";
  import SessionsTable from "$features/sessions/SessionsTable.svelte";
  import StartSession from "$features/sessions/StartSession.svelte";
  import { type Use, USES } from "$features/sessions/uses";
  import { count } from "$lib/format/number";
  import {
    ANY_PERSON,
    candidatesOf,
    canTakePart,
    presetOf,
    protocolLabel,
    readSession,
    type SessionPreset,
    stateMark,
  } from "$lib/format/session";
  import { adminReason, workerReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { deviceReason } from "$lib/state/deviceRole.svelte";
  import { models } from "$lib/state/models.svelte";
  import { notify } from "$lib/state/notices.svelte";
  import { personName } from "$lib/state/people";
  import { Place } from "$lib/state/place";
  import { inspect, pageHref, route, setQuery, takeIntent } from "$lib/state/route.svelte";
  import { sessions } from "$lib/state/sessions.svelte";

  import Questions from "./Questions.svelte";

  /** Id in the route that stands for a session imported from a file. */
  const FILE_ROUTE_ID = "file";

  const id = $derived(route().id);
  const sessionId = $derived(id === null || id === FILE_ROUTE_ID ? null : Number(id));
  const startReason = $derived(workerReason() ?? deviceReason());
  const nodeName = (id: string) => cluster.nodeName(id);

  $effect(() => sessions.start(() => sessionId));

  const ASK_PEOPLE: SessionPreset = { protocol: "vote", participants: [ANY_PERSON] };
  /** Open form: that of a use, or the general one with its initial values. */
  let form = $state.raw<Use | SessionPreset | null>(null);
  const closeForm = () => (form = null);
  $effect(() => {
    if (takeIntent("start")) form = { protocol: "vote" };
    else if (takeIntent("ask")) form = "models";
  });
  $effect(() => (form === null ? undefined : models.start()));

  const showsRatings = $derived(route().query["view"] === "participants");
  const text = $derived((route().query["q"] ?? "").toLowerCase());
  const rows = $derived(
    (sessions.rows ?? []).filter((row) =>
      [row.subject, protocolLabel(row.protocol), row.state, stateMark(row).label, ...row.tags]
        .join(" ")
        .toLowerCase()
        .includes(text),
    ),
  );
  const openQuestions = $derived(cluster.status?.questions ?? []);
  const records = $derived(sessions.records?.filter(({ agent }) => agent.includes(text)));
  $effect(() => (showsRatings ? sessions.followRecords() : undefined));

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
  const candidates = $derived(candidatesOf(agents, modelNames, cluster.nodes, personName));

  async function repeatSession(session: Parameters<typeof presetOf>[0]) {
    const place = new Place();
    const subject = await sessions.subjectOf(session);
    if (subject !== undefined && place.isCurrent())
      form = presetOf(session, subject, cluster.nodes);
  }

  async function openStarted(request: ReturnType<typeof sessions.begin>) {
    const place = new Place();
    const result = await request;
    if (result.ok && place.isCurrent()) inspect(String(result.value.session));
    return result;
  }

  async function importFile(file: File) {
    const place = new Place();
    importedSession = readSession(await file.text());
    if (importedSession === undefined) notify("bad", `${file.name} is not an exported session.`);
    else if (place.isCurrent()) inspect(FILE_ROUTE_ID);
  }
</script>

{#if selectedSession}
  {#snippet question()}<Questions session={selectedSession.row.id} />{/snippet}
  {#if loadFault}<p class="note" role="alert">This page is not current. {loadFault}</p>{/if}
  {#key id}
    <SessionPage
      session={selectedSession}
      {nodeName}
      exported={id === FILE_ROUTE_ID}
      permitted={id !== FILE_ROUTE_ID && (adminReason() ?? deviceReason()) === null}
      oncancel={() => sessions.cancel(selectedSession.row.id)}
      onrate={(...rating) => sessions.assess(selectedSession.row.id, ...rating)}
      onrepeat={startReason === null &&
      (id !== FILE_ROUTE_ID || selectedSession.subject_bytes === undefined)
        ? () => repeatSession(selectedSession)
        : undefined}
      onsubject={() => sessions.subjectOf(selectedSession)}
      question={openQuestions.some(({ session }) => session === sessionId) ? question : undefined}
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
      title={showsRatings ? "Participants" : "Sessions"}
      note={count(showsRatings ? (records?.length ?? 0) : rows.length)}
      text={route().query["q"] ?? ""}
      placeholder={showsRatings ? "Name" : "Question, kind, state or tag"}
      ontext={(q) => setQuery({ q })}
      onclear={text === "" ? undefined : () => setQuery({ q: null })}
    >
      {#snippet tools()}
        {#if showsRatings}
          <Button onclick={() => setQuery({ view: null })}>Back to sessions</Button>
        {:else}
          {#each sessions.rows?.length ? USES : [] as use (use.id)}
            <Button
              look={use.id === "people" ? "primary" : "plain"}
              reason={startReason}
              aria-haspopup="dialog"
              onclick={() => (form = use.id)}
            >
              {use.label}…
            </Button>
          {/each}
          <MoreSessions
            protocols={sessions.protocols}
            reason={startReason}
            onstart={(protocol) => (form = { protocol })}
            onratings={() => setQuery({ view: "participants" })}
            onfile={importFile}
          />
        {/if}
      {/snippet}
    </FilterBar>
    {#if openQuestions.length > 0 && !showsRatings}<div class="questions"><Questions /></div>{/if}
    {#if sessions.rows === undefined || (showsRatings && records === undefined)}
      <p class="quiet note" role="status">{sessions.fault ?? "Loading…"}</p>
    {:else if showsRatings && records}
      <Records {records} onselect={inspect} />
    {:else if sessions.rows.length === 0}
      <FirstSession reason={startReason} onchoose={(use) => (form = use)} />
    {:else if rows.length === 0}
      <Empty title="No matching sessions" text="Change or clear the filter." />
    {:else}
      <NameOffer />
      <div class="table"><SessionsTable {rows} onselect={inspect} /></div>
    {/if}
  </div>
{/if}

{#if form === "models"}
  <AskModels
    models={models.catalog && modelNames}
    onask={(request) => openStarted(sessions.ask(request))}
    onclose={closeForm}
  />
{:else if form === "approval"}
  <ApproveStep
    {candidates}
    onbegin={(plan) => openStarted(sessions.begin(plan))}
    onclose={closeForm}
  />
{:else if form !== null}
  <StartSession
    protocols={sessions.protocols}
    {candidates}
    preset={form === "people" ? ASK_PEOPLE : form}
    onbegin={(plan) => openStarted(sessions.begin(plan))}
    onclose={closeForm}
  />
{/if}

<style>
  .note {
    padding: var(--space-4);
  }

  .questions {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-2);
    padding: 0 var(--space-page) var(--space-3);
  }

  .table {
    display: flex;
    flex: 1 0 0;
    flex-direction: column;
    min-height: var(--size-pane);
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
</style>
