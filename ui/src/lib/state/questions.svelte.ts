// Open questions to people, with their forms. The status topic omits the forms, because it is sent
// with each change and a form takes several KB.

import type { OpenQuestionView, QuestionView } from "$lib/ipc/bindings";

import { tryCommand } from "./commands";

class Questions {
  #loaded = $state.raw<ReadonlyMap<string, QuestionView>>(new Map());
  /** Keys of the questions that are loaded or loading. */
  readonly #requestedKeys = new Set<string>();

  /** Returns a question with its form; undefined until it is loaded. */
  get(summary: OpenQuestionView): QuestionView | undefined {
    return this.#loaded.get(keyOf(summary));
  }

  /** Loads the questions in `summaries` that are not loaded yet, and forgets the rest. */
  async read(summaries: readonly OpenQuestionView[]): Promise<void> {
    const keys = new Set(summaries.map(keyOf));
    for (const key of this.#requestedKeys) if (!keys.has(key)) this.#requestedKeys.delete(key);
    const newSummaries = summaries.filter((summary) => !this.#requestedKeys.has(keyOf(summary)));
    for (const summary of newSummaries) this.#requestedKeys.add(keyOf(summary));
    await Promise.all(newSummaries.map((summary) => this.#readOne(summary)));
  }

  /** Loads questions again, because a deadline moves while the cluster cannot take answers. */
  async refresh(summaries: readonly OpenQuestionView[]): Promise<void> {
    await Promise.all(summaries.map((summary) => this.#readOne(summary)));
  }

  async #readOne(summary: OpenQuestionView): Promise<void> {
    const key = keyOf(summary);
    const result = await tryCommand("person.questions", { question: summary.id });
    const question = result.ok ? result.value[0] : undefined;
    if (question === undefined) {
      // Forget the key, so that the next status update retries the request.
      this.#requestedKeys.delete(key);
      return;
    }
    const retainedEntries = [...this.#loaded].filter(([loadedKey]) =>
      this.#requestedKeys.has(loadedKey),
    );
    this.#loaded = new Map([...retainedEntries, [key, question]]);
  }
}

/** The time is part of the key, because ids restart in another cluster. */
const keyOf = ({ id, at }: OpenQuestionView): string => `${id}/${at}`;

export const questions = new Questions();
