<!-- @component Advice that holds for every adoption, after a sentence on what happens. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = { children: Snippet };
  const { children }: Props = $props();
</script>

<section aria-label="Adoption">
  <p>
    {@render children()} Your folders and volumes stay where they are, whatever you choose below. You
    can release a stack to Compose later.
  </p>
  <p>
    A failover usually loses under 10 seconds of changes, and at most 60. A large, busy database can
    raise that; the stack's page then says so.
  </p>
  <p>
    After a reboot, an adopted stack starts only when Covey does, so make sure that Covey starts
    with your computer. Make later changes in Covey, because <code>docker compose up</code> can take the
    stack down.
  </p>
  <p>
    In backup scripts, replace <code>docker exec</code>, which fails during a snapshot, with
    <code>covey exec STACK --service SERVICE -- COMMAND</code>. Replace
    <code>docker compose stop</code> and <code>start</code>, which can leave a service off, with
    <code>covey stop STACK</code> and <code>covey start STACK</code>.
  </p>
</section>

<style>
  section {
    display: grid;
    gap: var(--space-2);
    margin: var(--space-2) 0;
  }
</style>
