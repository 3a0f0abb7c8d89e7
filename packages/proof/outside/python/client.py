"""Uses the gateway in front of library.py, and prints each check as JSON: its name, and its fault or null.

Usage: client.py mcp|fastmcp LEDGER URL, or client.py mcp|fastmcp LEDGER COMMAND ARGUMENT...
"""

import asyncio
import contextlib
import json
import pathlib
import sys

import jsonschema

module, ledger, target, *arguments = sys.argv[1:]
forms = {"action": "accept", "shown": 0}


def as_json(model):
    return model.model_dump(mode="json", by_alias=True, exclude_none=True)


def fill_in(params):
    forms["shown"] += 1
    fields = as_json(params)["requestedSchema"]["properties"]
    ticked = {name: True for name, field in fields.items() if field.get("type") == "boolean"}
    return {"action": forms["action"], "content": ticked if forms["action"] == "accept" else None}


@contextlib.asynccontextmanager
async def with_mcp():
    import mcp

    async def on_form(_context, params):
        return mcp.types.ElicitResult(**fill_in(params))

    process = mcp.StdioServerParameters(command=target, args=arguments)
    async with contextlib.AsyncExitStack() as stack:
        enter = stack.enter_async_context
        if hasattr(mcp, "Client"):
            client = await enter(mcp.Client(process if arguments else target, elicitation_callback=on_form))
        else:
            from mcp.client.streamable_http import streamable_http_client

            streams = await enter(mcp.stdio_client(process) if arguments else streamable_http_client(target))
            client = await enter(mcp.ClientSession(*streams[:2], elicitation_callback=on_form))
            await client.initialize()
        tools = (await client.list_tools()).tools
        yield tools, lambda name, params, on_progress: client.call_tool(name, params, progress_callback=on_progress)


@contextlib.asynccontextmanager
async def with_fastmcp():
    from fastmcp import Client
    from fastmcp.client.elicitation import ElicitResult
    from fastmcp.client.transports import StdioTransport

    async def on_form(_message, _type, params, _context):
        return ElicitResult(**fill_in(params))

    transport = StdioTransport(target, arguments, keep_alive=False) if arguments else target
    async with Client(transport, elicitation_handler=on_form) as client:
        tools = await client.list_tools()
        yield tools, lambda name, params, on_progress: client.call_tool_mcp(name, params, progress_handler=on_progress)


def times_of(line):
    return pathlib.Path(ledger).read_text(encoding="utf-8").splitlines().count(line)


def checks_of(tools, send):
    async def call(name, params=None, on_progress=None):
        return as_json(await send(name, params or {}, on_progress))

    async def every_schema_is_valid():
        assert {"fanout", "library__quote"} <= {tool.name for tool in tools}, tools
        for tool in map(as_json, tools):
            jsonschema.Draft202012Validator.check_schema(tool["inputSchema"])
            jsonschema.Draft202012Validator.check_schema(tool.get("outputSchema", {}))

    async def a_call_returns_its_value():
        result = await call("library__quote", {"loan": {"book": {"title": "Emma"}}})
        assert result["structuredContent"]["book"] == {"title": "Emma", "medium": "paper"}, result

    async def a_plan_outlasts_a_failed_call():
        result = await call("fanout", {"plan": {"firstSuccess": [{"call": "library__renew"}, {"call": "library__count"}]}})
        assert "The plan succeeded" in result["content"][0]["text"], result

    async def an_error_keeps_its_words():
        result = await call("library__renew")
        assert result["isError"] and "Another reader" in str(result), result

    async def progress_arrives():
        steps = []

        async def note(step, *_rest):
            steps.append(step)

        await call("library__count", on_progress=note)
        assert steps

    async def only_an_approved_write_runs():
        for action, name, writes in [("decline", "Ada", 0), ("accept", "Ægir", 1)]:
            forms.update(action=action, shown=0)
            result = await call("library__enrol", {"name": name})
            assert (forms["shown"], times_of(f"enrolled {name}")) == (1, writes), result

    async def a_question_of_the_server_arrives():
        forms.update(action="accept")
        result = await call("library__lend")
        assert "agreed" in str(result) and times_of("lent") == 1, result

    return [
        every_schema_is_valid,
        a_call_returns_its_value,
        a_plan_outlasts_a_failed_call,
        an_error_keeps_its_words,
        progress_arrives,
        only_an_approved_write_runs,
        a_question_of_the_server_arrives,
    ]


async def main():
    async with with_fastmcp() if module == "fastmcp" else with_mcp() as (tools, send):
        for check in checks_of(tools, send):
            fault = None
            try:
                await asyncio.wait_for(check(), 60)
            except Exception as error:
                fault = repr(error)
            print(json.dumps([check.__name__.replace("_", " "), fault]), flush=True)


asyncio.run(main())
