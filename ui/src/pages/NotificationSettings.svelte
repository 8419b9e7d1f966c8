<!-- @component Addresses and subjects of notifications. A part of the page Settings. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import AppSwitches from "$features/settings/AppSwitches.svelte";
  import MailServerForm from "$features/settings/MailServerForm.svelte";
  import NotificationTargets from "$features/settings/NotificationTargets.svelte";
  import { describeDuration } from "$lib/format/setting";
  import { operatorReason } from "$lib/state/actions";
  import { appSwitches } from "$lib/state/device.svelte";
  import { pageHref } from "$lib/state/route.svelte";
  import { settings } from "$lib/state/settings.svelte";

  const delay = $derived(settings.get("alerts.after")?.value);
  const mailServer = $derived(settings.get("alerts.smtp")?.value);
  const usesEmail = $derived(settings.get("alerts.notify")?.value.includes("mailto:") ?? false);
  let showsMailForm = $state(false);
</script>

<p class="quiet">
  Here you choose where Covey tells you that something is wrong. What counts as wrong is set by
  <a href={pageHref("settings", { tab: "alerts" })}>the limits of alerts</a>.
</p>
<NotificationTargets reason={operatorReason()} />
<Section title="What you are told about" card>
  <ul>
    <li>A service or another agent keeps crashing, fails its health check, or cannot start.</li>
    <li>A computer is lost, or its CPU, memory or disk is almost full.</li>
    <li>A schedule fails, hangs or misses its time.</li>
    <li>Data has no second copy, or an agent waits for its data.</li>
    <li>
      One of <a href={pageHref("settings", { tab: "alerts" })}>your own alert rules</a> applies.
    </li>
  </ul>
  <p class="quiet">
    You get one message when a problem begins and one when it is over, also while this window is
    closed.
    {#if delay}Most problems must last for {describeDuration(delay)} first; repeated crashes and a lost
      computer have their own limits, and may be reported sooner.{/if}
  </p>
</Section>
{#if appSwitches().length > 1}
  <Section title="On this desktop" card>
    <AppSwitches switches={appSwitches().slice(1)} note="Shown on this computer only." />
  </Section>
{/if}
{#if mailServer !== undefined}
  <Section title="Mail server" card>
    {#if showsMailForm || usesEmail || mailServer !== ""}
      {#key mailServer}<MailServerForm saved={mailServer} reason={operatorReason()} />{/key}
    {:else}
      <p class="quiet">
        Only needed for email.
        <Button small onclick={() => (showsMailForm = true)}>Set up…</Button>
      </p>
    {/if}
  </Section>
{/if}

<style>
  ul {
    display: grid;
    gap: var(--space-1);
    margin-bottom: var(--space-2);
    padding-left: var(--space-4);
    list-style: disc;
  }

  a {
    text-decoration: underline;
  }
</style>
