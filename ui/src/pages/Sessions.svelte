<!-- @component Sessions of agents, with the details of one session. -->
<script lang="ts">
  import Plus from "@lucide/svelte/icons/plus";

  import Button from "$design/Button.svelte";
  import Empty from "$design/Empty.svelte";
  import FilterBar from "$design/FilterBar.svelte";
  import Inspector from "$design/Inspector.svelte";
  import Segments from "$design/Segments.svelte";
  import Split from "$design/Split.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Records from "$features/sessions/Records.svelte";
  import SessionSheet from "$features/sessions/SessionSheet.svelte";
  import SessionsTable from "$features/sessions/SessionsTable.svelte";
  import StartSession from "$features/sessions/StartSession.svelte";
  import { count } from "$lib/format/number";
  import {
    canTakePart,
    formatDoc,
    presetOf,
    readSession,
    type SessionPreset,
    sessionTitle,
    stateMark,
  } from "$lib/format/session";
  import { withSpaces } from "$lib/format/text";
  import { operatorReason, workerReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { notify } from "$lib/state/notices.svelte";
  import { follow, inspect, route, setQuery, takeIntent } from "$lib/state/route.svelte";
  import { sessions } from "$lib/state/sessions.svelte";

  /** Id in the route that stands for a session imported from a file. */
  const FILE_ROUTE_ID = "file";

  const id = $derived(route().id);
  const sessionId = $derived(id === null || id === FILE_ROUTE_ID ? null : Number(id));
  const nodeName = (id: string) => cluster.nodeName(id);

  $effect(() => sessions.start(() => sessionId));

  /** Initial values of the form for a new session; null while it is closed. */
  let formPreset = $state.raw<SessionPreset | "new" | null>(null);
  $effect(() => {
    if (takeIntent("start")) formPreset = "new";
  });

  const VIEWS = [
    { value: "all", label: "All", hint: "Running and ended sessions" },
    { value: "running", label: "Running", hint: "Running sessions only" },
    { value: "participants", label: "Participants", hint: "How agents did in past sessions" },
  ] as const;
  const view = $derived(VIEWS.find(({ value }) => value === route().query["view"])?.value ?? "all");
  const text = $derived((route().query["q"] ?? "").toLowerCase());
  const rows = $derived(
    (sessions.rows ?? []).filter(
      ({ id, subject, protocol, state, tags }) =>
        (view !== "running" || state === "running") &&
        (text === "" ||
          `${id} ${subject} ${protocol} ${state} ${tags.join(" ")}`.toLowerCase().includes(text)),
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

  async function importFile(file: File | undefined) {
    if (file === undefined) return;
    importedSession = readSession(await file.text());
    if (importedSession === undefined) notify("bad", `${file.name} is not an exported session.`);
    else inspect(FILE_ROUTE_ID);
  }

  const selectSession = (session: string, isFollowing: boolean) =>
    isFollowing ? follow(session) : inspect(session);
</script>

<Split inspecting={(selectedSession ?? loadFault) !== undefined}>
  {#snippet main()}
    <FilterBar
      title="Sessions"
      note={count(view === "participants" ? (records?.length ?? 0) : rows.length)}
      text={route().query["q"] ?? ""}
      placeholder={view === "participants" ? "Agent" : "Subject, protocol, state or tag"}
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
        <Button onclick={() => picker?.click()}>Open export</Button>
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
      <Records {records} onselect={selectSession} />
    {:else if rows.length === 0}
      <Empty
        title={text === "" && view === "all" ? "No sessions yet" : "No matching sessions"}
        text="In a session, agents reach a common result by a protocol. Every response is recorded, and the session survives the loss of a node."
      >
        <div class="ways">
          <dl>
            {#each sessions.protocols as { name, description } (name)}
              <dt>
                {withSpaces(name)}
                <Button
                  small
                  reason={workerReason()}
                  aria-label="Start a session by {withSpaces(name)}"
                  onclick={() => (formPreset = { protocol: name })}>Start</Button
                >
              </dt>
              <dd>{formatDoc(description)}</dd>
            {/each}
          </dl>
          <code>covey session start vote --with a,b,c --wait 10s</code>
        </div>
      </Empty>
    {:else}
      <SessionsTable {rows} selected={id} onselect={selectSession} />
    {/if}
  {/snippet}
  {#snippet inspector()}
    {#if selectedSession}
      <Inspector
        title={sessionTitle(selectedSession.row)}
        kind={id === FILE_ROUTE_ID ? "Exported session" : `Session ${selectedSession.row.id}`}
        onclose={() => inspect(null)}
      >
        {#snippet head()}<StatusMark {...stateMark(selectedSession.row)} />{/snippet}
        {#key selectedSession.row.id}
          <SessionSheet
            session={selectedSession}
            {nodeName}
            permitted={id !== FILE_ROUTE_ID && operatorReason() === null}
            oncancel={() => sessions.cancel(selectedSession.row.id)}
            onrate={(...rating) => sessions.assess(selectedSession.row.id, ...rating)}
            onrepeat={workerReason() === null
              ? () => (formPreset = presetOf(selectedSession))
              : undefined}
          />
        {/key}
      </Inspector>
    {:else}
      <Inspector title="Not available" kind="Session {id}" onclose={() => inspect(null)}>
        <p class="quiet" role="status">{loadFault}</p>
      </Inspector>
    {/if}
  {/snippet}
</Split>

{#if formPreset !== null}
  <StartSession
    protocols={sessions.protocols}
    {agents}
    preset={formPreset === "new" ? undefined : formPreset}
    onbegin={async (plan) => {
      const result = await sessions.begin(plan);
      if (result.ok) inspect(String(result.value.session));
      return result;
    }}
    onclose={() => (formPreset = null)}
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

  dl {
    display: grid;
    gap: var(--space-1);
    max-width: var(--size-measure);
    text-align: left;
  }

  dt {
    display: flex;
    align-items: center;
    gap: var(--space-3);
    color: var(--color-text);
  }

  dd {
    margin: 0 0 var(--space-2);
    color: var(--color-text-quiet);
  }
</style>
