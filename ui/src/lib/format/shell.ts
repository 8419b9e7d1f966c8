// Command lines that do the same as actions of the panel. The tests of `covey` read this file, and
// parse each line in backticks.

import { COMMANDS } from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

/** Command lines by command name or action id. Words in capitals are placeholders. */
const LINES = {
  "agent.start": `covey start NAME -- PROGRAM`,
  "agent.stop": `covey stop NAME`,
  "agent.resume": `covey start NAME`,
  "agent.restart": `covey restart NAME`,
  "agent.move": `covey move NAME NODE`,
  "agent.rollback": `covey rollback NAME VERSION`,
  "agent.decide": `covey agent decide NAME back`,
  "agent.pull": `covey pull NAME`,
  "agent.check_images": `covey agent images NAME --check`,
  "agent.set_updates": `covey agent images NAME --updates automatic`,
  "registry.login": `covey registry login REGISTRY`,
  "agent.remove": `covey rm NAME`,
  "agent.undo_remove": `covey rm --undo NAME`,
  "agent.state": `covey agent state NAME`,
  "agent.call": `covey agent call NAME METHOD`,
  "agent.availability": `covey uptime`,
  "agent.logs": `covey logs NAME`,
  "stack.apply": `covey apply FILE`,
  "import.start": `covey apply FILE`,
  "stack.list": `covey adopt`,
  "stack.adopt": `covey adopt --all`,
  "stack.cancel": `covey stack cancel NAME`,
  "stack.release": `covey release NAME`,
  "stack.save_file": `covey stack save NAME`,
  "stack.service": `covey restart NAME --service SERVICE`,
  "data.set_mount": `covey data mounts NAME`,
  "cluster.export": `covey export`,
  "exec.open": `covey exec NAME`,
  "data.start": `covey start NAME --keep-data --data-from FOLDER -- PROGRAM`,
  "data.get": `covey data get NAME SNAPSHOT FOLDER`,
  "data.put": `covey data put NAME FOLDER`,
  "data.restore": `covey data restore NAME SNAPSHOT`,
  "data.set_disk": `covey data disk FOLDER`,
  "leftover.get": `covey data leftovers get ID FOLDER`,
  "leftover.remove": `covey data leftovers rm ID`,
  "data.send": `covey data send NAME`,
  "data.discard": `covey data discard NAME ID`,
  "data.accept_loss": `covey data accept-loss NAME`,
  "data.continue": `covey data accept-loss NAME`,
  "data.set_unattended": `covey data unattended on NAME`,
  "backup.setup": `covey backup setup /mnt/usb/covey`,
  "backup.edit": `covey backup edit --at 03:00`,
  "backup.sheet": `covey backup sheet`,
  "backup.now": `covey backup now`,
  "backup.cancel": `covey backup cancel`,
  "backup.check": `covey backup check`,
  "backup.off": `covey backup off`,
  "backup.forget": `covey backup forget NAME`,
  "backup.get": `covey backup get NAME FOLDER`,
  "backup.put": `covey backup restore NAME --path PATH`,
  "backup.restore": `covey backup restore`,
  "backup.cancel_restore": `covey backup cancel`,
  "backup.confirm": `covey backup start`,
  "backup.discard": `covey backup discard`,
  "node.cordon": `covey node cordon NODE`,
  "node.uncordon": `covey node uncordon NODE`,
  "node.drain": `covey node drain NODE`,
  "node.drill": `covey node drill NODE`,
  "node.retire": `covey node retire NODE`,
  "node.stop": `covey node stop`,
  "demo.start": `covey demo`,
  "demo.end": `covey demo end`,
  "token.replace": `covey node replace-token`,
  "node.wake": `covey node wake NODE`,
  "placement.freeze": `covey node freeze`,
  "placement.resume": `covey node unfreeze`,
  "node.rename": `covey node rename NAME`,
  "node.label": `covey node label KEY=VALUE`,
  "node.programs": `covey node allow --programs cluster`,
  "node.allow_management": `covey node manage on`,
  "node.enable_autostart": `covey autostart install`,
  "node.portable": `covey node portable on`,
  "node.home": `covey node home`,
  "pairing.request": `covey node ask NODE`,
  "pairing.withdraw": `covey node withdraw`,
  "pairing.confirm": `covey accept CODE`,
  "pairing.accept": `covey accept NODE`,
  "pairing.refuse": `covey node refuse NODE`,
  "lobby.dial": `covey join ADDRESS`,
  "cluster.join": `covey join LINK`,
  "cluster.leave": `covey node leave`,
  "invite.create": `covey node invite`,
  "invite.revoke": `covey node uninvite ID`,
  "member.role": `covey node role NODE ROLE`,
  "succession.accept": `covey node successor NODE --yes`,
  "member.revoke": `covey node revoke NODE`,
  "doctor.run": `covey doctor`,
  rebalance: `covey node rebalance start`,
  "rebalance.pause": `covey node rebalance pause`,
  "rebalance.resume": `covey node rebalance resume`,
  "rebalance.abort": `covey node rebalance abort`,
  "session.start": `covey session start PROTOCOL --with AGENTS`,
  "session.ask": `covey ask QUESTION`,
  "session.cancel": `covey session cancel NUMBER`,
  "session.assess": `covey session assess NUMBER NAME --accuracy PERCENT --efficiency PERCENT`,
  "person.name": `covey node person NAME`,
  "person.answer": `covey question answer NUMBER ANSWER`,
  "auction.create": `covey auction create KIND LOT --for SPAN`,
  "auction.bid": `covey auction bid NUMBER CREDITS`,
  "auction.accept": `covey auction accept NUMBER --max CREDITS`,
  "auction.commit": `covey auction seal NUMBER CREDITS`,
  "auction.close": `covey auction close NUMBER`,
  "auction.cancel": `covey auction cancel NUMBER`,
  "reservation.create": `covey reserve NODE --for SPAN`,
  "reservation.release": `covey reservation release NUMBER`,
  "ledger.issue": `covey ledger issue ACCOUNT CREDITS`,
  "ledger.transfer": `covey ledger transfer ACCOUNT CREDITS`,
  "allowance.set": `covey ledger allow ACCOUNT CREDITS --every SPAN`,
  "task.submit": `covey task submit --cap CAPABILITY METHOD`,
  "task.cancel": `covey task cancel NUMBER`,
  "balancer.set": `covey balancer set STRATEGY`,
  "map.start": `covey run -- PROGRAM`,
  "map.cancel": `covey job map cancel NAME`,
  "map.repeat": `covey job map repeat NAME`,
  "map.resume": `covey job map resume NAME`,
  "schedule.add": `covey schedule add NAME CRON -- PROGRAM`,
  "schedule.run": `covey schedule run NAME`,
  "schedule.remove": `covey schedule rm NAME`,
  "workflow.start_file": `covey workflow start FILE`,
  "workflow.cancel": `covey workflow cancel NAME`,
  "problem.dismiss": `covey problem dismiss WORDS`,
  "problem.restore": `covey problem restore WORDS`,
  "problem.test": `covey problem test`,
  "setting.change": `covey setting set KEY=VALUE`,
  "setting.override": `covey setting set KEY=VALUE --here`,
  "setting.roll_back": `covey setting rollback VERSION`,
  "setting.reset": `covey setting reset`,
  "setting.withdraw": `covey setting withdraw ID`,
  "guard.reset": `covey guard reset NAME`,
  "rate.reset": `covey guard reset-rate OPERATION`,
  "lease.revoke": `covey coordination lock revoke NAME TOKEN`,
  "barrier.break": `covey coordination barrier break NAME`,
  "counter.add": `covey coordination counter add NAME`,
  "counter.remove": `covey coordination counter rm NAME`,
  "variable.register": `covey coordination variable register NAME VALUE`,
  "variable.set": `covey coordination variable set NAME VALUE`,
  "variable.remove": `covey coordination variable rm NAME`,
  "decision.reopen": `covey coordination decision reopen QUESTION`,
  "coordination.recover": `covey coordination recover --yes`,
  "archive.replay": `covey coordination replay ID`,
  "secret.set": `covey secret set NAME`,
  "secret.share": `covey secret share NAME --for NODE`,
  "secret.revert": `covey secret revert NAME`,
  "secret.remove": `covey secret rm NAME`,
  "address.status": `covey address`,
  "address.set": `covey address set IP`,
  "address.remove": `covey address rm`,
  "domain.set": `covey address domain DOMAIN --provider PROVIDER`,
  "domain.check": `covey address check`,
  "domain.renew": `covey address renew`,
  "domain.service": `covey address service NAME`,
  "domain.remove": `covey address remove-domain`,
  "https.create": `covey https on`,
  "https.remove": `covey https off`,
  "https.add": `covey https add FILE`,
  "device.pair": `covey device pair NAME --role ROLE`,
  "device.revoke": `covey device revoke NAME`,
  "model.add_key": `covey model key add NAME`,
  "model.set_budget": `covey model key budget NAME`,
  "model.revoke_key": `covey model key rm NAME`,
  "assistant.add_key": `covey assistant add NAME AGENT`,
  "assistant.replace_key": `covey assistant replace NAME`,
  "assistant.revoke_key": `covey assistant rm NAME`,
  "model.chat": `covey model chat MODEL PROMPT`,
} as const;

export type CommandLineId = keyof typeof LINES;

/** Command line of an action, if it has one. A command without a verb is sent by its name. */
export function actionLine(id: string): string | undefined {
  if (Object.hasOwn(LINES, id)) return LINES[id as CommandLineId];
  if (COMMANDS.some(({ name }) => name === id)) return ["covey api", id, "JSON"].join(" ");
  return undefined;
}

/** Returns the command line of `id`, with its placeholders replaced by `words` in order. */
export function commandLineOf(id: CommandLineId, ...words: readonly (string | number)[]): string {
  const remainingWords = words.map((word) => shellQuote(String(word)));
  return LINES[id].replaceAll(
    /\b[A-Z]{2,}\b/g,
    (placeholder) => remainingWords.shift() ?? placeholder,
  );
}

/** Returns the command line that is equivalent to the form for a new session. */
export function sessionLine(plan: Args<"session.start">, file?: string): string {
  const { protocol, subject = "", participants = [], options = {}, answer_timeout_ms } = plan;
  return [
    commandLineOf("session.start", protocol, participants.join(",")),
    ...(subject === "" ? [] : ["--about", shellQuote(subject)]),
    ...(file === undefined ? [] : ["--file", shellQuote(file)]),
    ...Object.entries(options).flatMap(([name, value]) => ["-o", shellQuote(`${name}=${value}`)]),
    ...(answer_timeout_ms === undefined ? [] : ["--answer", spanArgument(answer_timeout_ms)]),
  ].join(" ");
}

/** Returns the command line that is equivalent to the form for a new auction. */
export function auctionLine(terms: Args<"auction.create">): string {
  const { kind, lot, duration_ms, options = {}, capability, solicit = false } = terms;
  return [
    commandLineOf("auction.create", kind, lot, spanArgument(duration_ms)),
    ...Object.entries(options).flatMap(([name, value]) => ["--set", `${name}=${value}`]),
    ...(capability === undefined ? [] : ["--cap", shellQuote(capability)]),
    ...(solicit ? ["--solicit"] : []),
  ].join(" ");
}

/** Returns the command line for the address of `stack`, or with null for that of the cluster. */
export function addressLine(
  id: "address.set" | "address.remove",
  stack: string | null,
  ...words: readonly string[]
): string {
  const line = commandLineOf(id, ...words);
  return stack === null ? line : `${line} --stack ${shellQuote(stack)}`;
}

/** Returns the command line for the form of the domain. The command asks for the secrets itself. */
export function domainLine(request: Omit<Args<"domain.set">, "secrets">): string {
  const { domain, provider, options, acme_url, acme_root } = request;
  return [
    commandLineOf("domain.set", domain || "DOMAIN", provider || "PROVIDER"),
    ...Object.entries(options).flatMap(([key, value]) => [
      "--option",
      shellQuote(`${key}=${value}`),
    ]),
    ...(acme_url === null ? [] : ["--acme-url", shellQuote(acme_url)]),
    ...(acme_root === null ? [] : ["--acme-root", "FILE"]),
  ].join(" ");
}

const spanArgument = (ms: number): string => (ms % 1_000 === 0 ? `${ms / 1_000}s` : `${ms}ms`);

/** Quotes a word if a POSIX shell would otherwise split or expand it. */
export function shellQuote(word: string): string {
  return /^[\w.,:/@%+=-]+$/u.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
