// Budgets and usage of the keys for models.

import type { BudgetPeriod, ModelKeyView, TokenBudget } from "$lib/ipc/bindings";

import { count, pluralize } from "./number";

/** Budget as a form holds it. */
export type BudgetDraft = { period: BudgetPeriod | "none"; tokens: string };

export const draftOf = (budget: TokenBudget | null): BudgetDraft =>
  budget === null
    ? { period: "none", tokens: "1000000" }
    : { period: budget.period, tokens: String(budget.tokens) };

/** Returns the budget of a form: null for no limit, and undefined for an invalid number. */
export function budgetOf({ period, tokens }: BudgetDraft): TokenBudget | null | undefined {
  if (period === "none") return null;
  const digits = tokens.trim().replaceAll(/[\s,.'](?=\d{3}(?!\d))/gu, "");
  return /^\d{1,15}$/u.test(digits) ? { tokens: Number(digits), period } : undefined;
}

type Usage = Pick<ModelKeyView, "budget" | "status" | "day_tokens" | "month_tokens">;

/** Describes the usage of a key against its budget, or the reason why the key is refused. */
export function describeUsage({ budget, status, day_tokens, month_tokens }: Usage): string {
  if (status === "void")
    return "No longer valid: the computer that created it has left, or has lost its role.";
  if (budget === null)
    return `${pluralize(day_tokens, "token")} today, ${count(month_tokens)} this month`;
  const [used, span] =
    budget.period === "day" ? [day_tokens, "today"] : [month_tokens, "this month"];
  const text = `${count(used)} of ${pluralize(budget.tokens, "token")} ${span}`;
  return status === "used_up" ? `Budget used up: ${text}` : text;
}
