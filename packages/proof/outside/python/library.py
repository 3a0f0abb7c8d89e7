"""A lending library as an MCP server. Usage: library.py mcp|fastmcp LEDGER [PORT]. Without a port, it serves standard input."""

import asyncio
import datetime
import enum
import re
import sys
import time
from typing import Annotated, Optional

from pydantic import BaseModel, Field

module, ledger, *port = sys.argv[1:]
address = {"host": "127.0.0.1", "port": int(port[0])} if port else {}

if module == "fastmcp":
    from fastmcp import Context, FastMCP
    from fastmcp.exceptions import ToolError

    server = FastMCP("library")
    run_options = {"transport": "http" if port else "stdio", "show_banner": False, **address}
else:
    run_options = {"transport": "streamable-http" if port else "stdio"}
    try:
        from mcp.server.mcpserver import Context, MCPServer
        from mcp.server.mcpserver.exceptions import ToolError

        server = MCPServer("library")
        run_options.update(address)
    except ImportError:
        from mcp.server.fastmcp import Context, FastMCP
        from mcp.server.fastmcp.exceptions import ToolError

        server = FastMCP("library", **address)


def record(line: str) -> None:
    with open(ledger, "a", encoding="utf-8") as file:
        print(line, file=file)


class Medium(str, enum.Enum):
    paper = "paper"
    audio = "audio"


class Book(BaseModel):
    title: str
    medium: Medium = Medium.paper


class Loan(BaseModel):
    book: Book
    until: Optional[datetime.date] = None


class Member(BaseModel):
    name: str = Field(pattern=r"^\w+$")


class Consent(BaseModel):
    agreed: bool


@server.tool()
def quote(loan: Loan) -> Loan:
    return loan


@server.tool()
def shelve(
    author: Annotated[str, Field(pattern=r"^\w+$")],
    language: Annotated[str, Field(pattern=r"(?i)^[a-z]{2}$")],
    shelf: Annotated[str, Field(pattern=r"^(?P<room>\d+)/\d+$")],
    genre: Annotated[str, Field(pattern=re.compile(r"\A[a-z]+\Z"))],
) -> str:
    return f"{author} {language} {shelf} {genre}"


@server.tool()
def enrol(name: str) -> Member:
    record(f"enrolled {name}")
    return Member(name=name)


@server.tool()
def renew() -> str:
    raise ToolError("Another reader has reserved it")


@server.tool()
async def count(ctx: Context) -> int:
    for shelf in range(1, 4):
        await ctx.report_progress(shelf, 3)
        await asyncio.sleep(0.1)
    return 3


@server.tool()
async def lend(ctx: Context) -> str:
    record("lent")
    answer = await ctx.elicit("Do you accept the fee?", Consent)
    return "agreed" if answer.action == "accept" and answer.data.agreed else "declined"


@server.tool()
async def bind() -> str:
    """Writes in a thread, which no cancellation stops."""

    def work() -> None:
        record("binding")
        time.sleep(2)
        record("bound")

    await asyncio.to_thread(work)
    return "bound"


server.run(**run_options)
