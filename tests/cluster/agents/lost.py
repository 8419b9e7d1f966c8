"""Stops the agent `chat` within its answer, which then ends with an error. Arguments: URL, model."""

import subprocess
import sys

from openai import APIError, OpenAI

url, model = sys.argv[1:]
client = OpenAI(base_url=url, api_key="any", max_retries=0)
question = [{"role": "user", "content": "Name all rivers."}]
chat = client.chat.completions.create(model=model, messages=question, max_tokens=900, stream=True)

first = next(chat)
subprocess.run(["covey", "stop", "chat", "--wait", "0s"], check=True, stdout=subprocess.DEVNULL)
try:
    events = [first, *chat]
    sys.exit(f"the answer of a lost server ends like a complete one: {events[-3:]}")
except APIError as error:
    assert error.code == "server_lost", error
