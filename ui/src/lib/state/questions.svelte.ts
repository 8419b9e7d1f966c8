// Open questions to people with their forms. The status lists only the questions, because it is
// sent with each change and a form takes some KB.

import type { OpenQuestionView, QuestionView } from "$lib/ipc/bindings";

import { ask } from "./commands";

class Questions {
  #found = $state.raw<ReadonlyMap<string, QuestionView>>(new Map());
  /** Questions that were read, or are being read. */
  readonly #begun = new Set<string>();

  /** A question with its form; undefined until it is read. */
  of(asked: OpenQuestionView): QuestionView | undefined {
    return this.#found.get(keyOf(asked));
  }

  /** Loads the shown questions that are new, and drops all others. */
  async read(shown: readonly OpenQuestionView[]): Promise<void> {
    const keys = new Set(shown.map(keyOf));
    for (const key of this.#begun) if (!keys.has(key)) this.#begun.delete(key);
    const fresh = shown.filter((asked) => !this.#begun.has(keyOf(asked)));
    for (const asked of fresh) this.#begun.add(keyOf(asked));
    await Promise.all(fresh.map((asked) => this.#readOne(asked)));
  }

  async #readOne(asked: OpenQuestionView): Promise<void> {
    const key = keyOf(asked);
    const answer = await ask("person.questions", { question: asked.id });
    const question = answer.ok ? answer.value[0] : undefined;
    if (question === undefined) {
      // The next status retries the request.
      this.#begun.delete(key);
      return;
    }
    const kept = [...this.#found].filter(([other]) => this.#begun.has(other));
    this.#found = new Map([...kept, [key, question]]);
  }
}

/** The time is part of the key, because ids restart in another cluster. */
const keyOf = ({ id, at }: OpenQuestionView): string => `${id}/${at}`;

export const questions = new Questions();
