<!-- @component Addresses of notifications. A part of the page Settings. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import AppSwitches from "$features/settings/AppSwitches.svelte";
  import MailServerForm from "$features/settings/MailServerForm.svelte";
  import NotificationTargets from "$features/settings/NotificationTargets.svelte";
  import { describeDuration } from "$lib/format/setting";
  import { adminReason } from "$lib/state/actions";
  import { appSwitches } from "$lib/state/device.svelte";
  import { settings } from "$lib/state/settings.svelte";

  const delay = $derived(settings.get("alerts.after")?.value);
  const mailServer = $derived(settings.get("alerts.smtp")?.value);
  const usesEmail = $derived(settings.get("alerts.notify")?.value.includes("mailto:") ?? false);
  let showsMailForm = $state(false);
</script>

<p class="quiet">
  Covey sends you the problems from Home, and questions that wait for an answer, even while this
  window is closed. You get one message when a problem begins, and one when it is over.
  {#if delay}For most problems, Covey waits {describeDuration(delay)} before it notifies you.{/if}
</p>
<NotificationTargets reason={adminReason()} />
{#if appSwitches().length > 1}
  <Section title="On this desktop" card>
    <AppSwitches switches={appSwitches().slice(1)} note="Shown on this computer only." />
  </Section>
{/if}
{#if mailServer !== undefined}
  <Section title="Mail server" card>
    {#if showsMailForm || usesEmail || mailServer !== ""}
      {#key mailServer}<MailServerForm saved={mailServer} reason={adminReason()} />{/key}
    {:else}
      <p class="quiet">
        Only needed for email.
        <Button small onclick={() => (showsMailForm = true)}>Set up…</Button>
      </p>
    {/if}
  </Section>
{/if}
