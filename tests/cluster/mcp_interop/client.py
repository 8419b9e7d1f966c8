"""Prints the tools of a server, and the results of the calls in the file `calls`.

client.py URL AUTHORIZATION, or client.py PROGRAM ARGS…
"""

import asyncio
import json
import os
import sys

import httpx2
from mcp import Client
from mcp.client.stdio import StdioServerParameters
from mcp.client.streamable_http import streamable_http_client


def server(first, *rest):
    if not first.startswith("http"):
        return StdioServerParameters(command=first, args=rest, env=dict(os.environ))
    http = httpx2.AsyncClient(headers={"Authorization": rest[0]}, timeout=60)
    return streamable_http_client(first, http_client=http)


async def main():
    async with Client(server(*sys.argv[1:])) as client:
        print([tool.name for tool in (await client.list_tools()).tools])
        for line in open("calls"):
            name, arguments = line.split(" ", 1)
            result = await client.call_tool(name, json.loads(arguments))
            print(name, [part.text for part in result.content])


asyncio.run(main())
