"""Uses models with the clients of OpenAI, Anthropic and Ollama, as their documentation shows.

The arguments are the address of Covey, a key, the name of a check, and the arguments of that check.
"""

import os
import signal
import sys

import anthropic
import ollama
import openai

address, key, check, *arguments = sys.argv[1:]
# Without retries, no client hides a failure.
OPENAI = openai.OpenAI(base_url=f"{address}/v1", api_key=key, max_retries=0)
ANTHROPIC = anthropic.Anthropic(base_url=address, api_key=key, max_retries=0)
OLLAMA = ollama.Client(address, headers={"Authorization": f"Bearer {key}"})
ERRORS = {"openai": openai.APIError, "anthropic": anthropic.APIError, "ollama": ollama.ResponseError}

STORY = [{"role": "user", "content": "Write a very long story about a lighthouse."}]
WEATHER = [{"role": "user", "content": "Call the tool weather for Paris."}]


def closed_object(**properties):
    required = list(properties)
    return {"type": "object", "properties": properties, "required": required, "additionalProperties": False}


CITY = closed_object(city={"type": "string", "enum": ["Paris"]})
TOOL = {"type": "function", "function": {"name": "weather", "description": "Weather", "parameters": CITY}}


def chat(client, model="smol"):
    if client == "openai":
        reply = OPENAI.chat.completions.create(model=model, messages=STORY, max_tokens=4)
        return reply.choices[0].message.content
    if client == "anthropic":
        return ANTHROPIC.messages.create(model=model, messages=STORY, max_tokens=4).content[0].text
    return OLLAMA.chat(model, STORY, options={"num_predict": 4}).message.content


def stream(client, tokens, model="smol"):
    if client == "openai":
        request = {"model": model, "messages": STORY, "max_tokens": tokens, "temperature": 0}
        for part in OPENAI.chat.completions.create(**request, stream=True):
            yield "".join(choice.delta.content or "" for choice in part.choices)
    elif client == "anthropic":
        request = {"model": model, "messages": STORY, "max_tokens": tokens}
        with ANTHROPIC.messages.stream(**request, extra_body={"temperature": 0}) as parts:
            yield from parts.text_stream
    else:
        options = {"num_predict": tokens, "temperature": 0}
        for part in OLLAMA.chat(model, STORY, options=options, stream=True):
            yield part.message.content


def error_of(client, action):
    try:
        action()
    except ERRORS[client] as error:
        return error
    raise AssertionError(f"{client} raises no error")


def tools():
    request = {"model": "tiny", "messages": WEATHER, "max_tokens": 200}
    reply = OPENAI.chat.completions.create(**request, tools=[TOOL], tool_choice="required", temperature=0)
    assert reply.choices[0].message.tool_calls[0].function.name == "weather", reply
    tool = {"name": "weather", "description": "Weather", "input_schema": CITY}
    choice = {"tool_choice": {"type": "any"}, "extra_body": {"temperature": 0}}
    reply = ANTHROPIC.messages.create(**request, tools=[tool], **choice)
    assert any(block.type == "tool_use" for block in reply.content), reply
    # Ollama cannot demand a call, so the format makes this small model write one.
    call = closed_object(name={"type": "string", "enum": ["weather"]}, arguments=CITY)
    reply = OLLAMA.chat("smol", WEATHER, tools=[TOOL], format=call, options={"temperature": 0})
    assert reply.message.tool_calls[0].function.arguments == {"city": "Paris"}, reply


def everything():
    for models in (OPENAI.models.list(), ANTHROPIC.models.list()):
        assert {"smol:latest", "tiny"} <= {model.id for model in models}
    assert [model.model for model in OLLAMA.list().models] == ["minilm:latest", "smol:latest"]
    for client in ERRORS:
        assert chat(client) and "".join(stream(client, 4)), client
        assert error_of(client, lambda: chat(client, "absent")).status_code == 404
    for client in ("openai", "anthropic"):
        assert "".join(stream(client, 4, "tiny")), client
    assert "/v1" in error_of("ollama", lambda: chat("ollama", "tiny")).error
    assert error_of("ollama", lambda: OLLAMA.delete("smol")).status_code == 403
    tools()
    assert len(OPENAI.embeddings.create(model="minilm", input="a").data[0].embedding) == 384
    assert len(OLLAMA.embed("minilm", "a").embeddings[0]) == 384
    assert OLLAMA.show("smol").template and OLLAMA.ps().models
    # No server here has a model for speech, so the error proves that the form was read.
    upload = lambda: OPENAI.audio.transcriptions.create(model="whisper", file=("a.wav", b"RIFF"))
    assert "`whisper`" in error_of("openai", upload).message


def answered():
    assert all(chat(client) for client in ERRORS)


def refused(status):
    for client in ERRORS:
        assert error_of(client, lambda: chat(client)).status_code == int(status), client


def frozen(client, *groups):
    """Chats with servers that are frozen; the test kills the one that gets the request."""
    for group in groups:
        os.killpg(int(group), signal.SIGSTOP)
    assert "".join(stream(client, 4))


def broken(client, *groups):
    parts = stream(client, 1500)
    next(parts)
    for group in groups:
        os.killpg(int(group), signal.SIGKILL)
    error_of(client, lambda: list(parts))


globals()[check](*arguments)
