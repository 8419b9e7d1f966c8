"""A Covey agent that takes part in reviews and panels of judges with a language model.

The model is behind the API of OpenAI at OPENAI_BASE_URL, such as that of Ollama or llama.cpp:

    OPENAI_BASE_URL=http://localhost:11434/v1 agent.py --model llama3.2
"""

import argparse
import json
import os
import re
import time
import urllib.request
from typing import Any

import covey

Json = dict[str, Any]

parser = argparse.ArgumentParser()
parser.add_argument("--model", required=True, help="the name of the model")
parser.add_argument("--role", default="You answer briefly.", help="the system message")
rules = parser.parse_args()

# A response in a session has at most 8 KiB, including the JSON syntax.
LONGEST = 6_000
# Upper bound of the tokens that a chat template adds to the messages.
FRAME = 64

agent = covey.Agent()


def chat(params: Json, prompt: str) -> tuple[str, Json]:
    """Queries the model within the session's deadline. Returns the text and the tokens used."""
    messages = [{"role": "system", "content": rules.role}, {"role": "user", "content": prompt}]
    question = {"model": rules.model, "messages": messages}
    most = params["body"].get("max_tokens")
    if most is not None:
        # The budget covers request and response. The request has at most one token per byte.
        asked = sum(len(message["content"].encode()) for message in messages)
        # Many models refuse a request for more tokens than they can give.
        question["max_tokens"] = min(most - asked - FRAME, LONGEST)
        if question["max_tokens"] < 1:
            raise ValueError(f"{most} tokens are too few for a question of {asked} bytes")
    request = urllib.request.Request(
        os.environ["OPENAI_BASE_URL"] + "/chat/completions",
        json.dumps(question).encode(),
        {
            "Content-Type": "application/json",
            "Authorization": f"Bearer {os.environ.get('OPENAI_API_KEY', '')}",
        },
    )
    left = params["deadline"] / 1_000 - time.time()
    with urllib.request.urlopen(request, timeout=max(left, 1)) as answer:
        answer = json.load(answer)
    text = answer["choices"][0]["message"]["content"].strip()
    text = text.encode()[:LONGEST].decode(errors="ignore")
    return text, {"tokens": answer.get("usage", {}).get("total_tokens")}


@agent.handle("session.propose")
def propose(params: Json) -> Json:
    """Writes a text, or revises it after criticism."""
    prompt, body = params["subject"], params["body"]
    if body["proposal"]:
        critiques = "\n".join(f"- {critique}" for critique in body["critiques"].values())
        prompt += f"\n\nRevise this text:\n{body['proposal']}\n\nCriticism:\n{critiques}"
    text, cost = chat(params, prompt)
    return {"proposal": text, **cost}


@agent.handle("session.review")
def review(params: Json) -> Json:
    """Accepts a text, or returns a critique."""
    prompt = "Answer ACCEPT if this text fulfils the task. If not, name its worst fault."
    text = f"Task: {params['subject']}\n\nText:\n{params['body']['proposal']}"
    text, cost = chat(params, f"{prompt}\n\n{text}")
    return {"accept": text.upper().startswith("ACCEPT"), "critique": text, **cost}


@agent.handle("session.solve")
def solve(params: Json) -> Json:
    """Answers the subject."""
    text, cost = chat(params, params["subject"])
    return {"answer": text, **cost}


@agent.handle("session.judge")
def judge(params: Json) -> Json:
    """Scores each answer, by parsing lines such as `2: 70`."""
    answers = params["body"]["answers"]
    listed = "\n\n".join(f"Answer {number}:\n{text}" for number, text in answers.items())
    prompt = "Give each answer 0 to 100 points: one line for each, as NUMBER: POINTS."
    text, cost = chat(params, f"{prompt}\n\nTask: {params['subject']}\n\n{listed}")
    found = dict(re.findall(r"(\d+)\W*:\W*(\d+)", text))
    scores = {number: min(int(found[number]), 100) for number in answers}
    return {"scores": scores, "reason": text[:200], **cost}


agent.run()
