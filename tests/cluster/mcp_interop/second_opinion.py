"""Asks the models of the cluster through `covey mcp`, and prints the reply as JSON."""

import asyncio
import json
import os

from mcp import Client
from mcp.client.stdio import StdioServerParameters

SERVER = StdioServerParameters(command="covey", args=["mcp", "--ask", "models"], env=dict(os.environ))


async def main():
    arguments = {"question": "What is the capital of France?"}
    async with Client(SERVER) as client:
        while True:
            result = await client.call_tool("covey_ask_models", arguments)
            text = result.content[0].text
            assert text.startswith("{"), text
            reply = json.loads(text)
            if "ticket" not in reply:
                return reply
            arguments = {"ticket": reply["ticket"]}


print(json.dumps(asyncio.run(main())))
