"""The table of large_value_scenarios.py: for each type, and each form of it that has other cells, how to write and read a large value.

Each write counts with the name of its key. So long names and small limits let a few thousand elements stand in for a million.
"""

import json
from collections.abc import Callable
from dataclasses import dataclass

from redis_contents import pairs
from resp_client import is_error

MAX_VALUE = 256 << 10
FLAGS = ("--memory", "32M", "--command-memory", "8M", "--max-value", str(MAX_VALUE), "--long-cells", "200", "--sync", "os")
KEY_BYTES = 2000
REQUEST_CELLS = 1260  # almost all that one request can write within --command-memory
ENTRY_CELLS = 34_000  # more than an entry of 64 MiB can hold
SPLIT_BYTES = 120 << 10  # SETBIT leaves a longer string in one cell, because of --command-memory
CHUNK_BITS = 1024  # in one cell of a bitmap
PAGE = 500
DAY = 86_400


@dataclass(frozen=True)
class Form:
    """In a command, `@` stands for the key."""

    name: str
    type: str  # as in ObjectType
    write: Callable  # (range of numbers) -> commands that add an element for each
    read: Callable  # (client, key) -> the value; that of a collection has one item for each element
    cells: int = 1  # that an element takes; 0 if the value is no collection
    limit: int = 0  # the max number of elements, if that is not set by the cells; 1 if the value has no size
    create: Callable = lambda size: []  # commands that both nodes see before they write
    trim: str = ""  # a command that removes all elements without deleting the key by name
    overwrite: tuple = ("SET @ 1", "GET @")  # the second command then returns 1
    exported: Callable = lambda value: value  # the part that an export keeps, as docs/reference/import-details.md says
    by_kvctl: bool = False  # the type has no Redis commands

    def max_elements(self):
        return self.limit or REQUEST_CELLS // self.cells


def each(*commands):
    return lambda numbers: [command.format(n=number) for number in numbers for command in commands]


def paged(command, element):
    """One command for each page of elements."""
    return lambda numbers: [" ".join([command, *(element.format(n=number) for number in page)]) for page in pages(numbers)]


def pages(numbers):
    return [numbers[first : first + PAGE] for first in range(0, len(numbers), PAGE)]


def text(numbers):
    """Each node writes another text."""
    return ("a" if numbers.start == 0 else "b") * len(numbers)


def write_bits(numbers):
    chunks = MAX_VALUE * 8 // CHUNK_BITS
    return [f"SETBIT @ {number % chunks * CHUNK_BITS + number // chunks} 1" for number in numbers]


def write_bit_into_text(numbers):
    """The first SETBIT splits the string into cells, and BITFIELD writes it as a whole."""
    return ["SETBIT @ 0 1" if numbers.start == 0 else "BITFIELD @ INCRBY u8 8 1"]


def write_expiring_fields(numbers):
    expire = [f"HEXPIRE @ {DAY} FIELDS {len(page)} " + " ".join(f"f{number}" for number in page) for page in pages(numbers)]
    return paged("HSET @", "f{n} {n}")(numbers) + expire


def write_pending_entries(numbers):
    group = f"from{numbers.start}"
    reads = [f"XREADGROUP GROUP {group} worker COUNT {len(page)} STREAMS @ >" for page in pages(numbers)]
    return [*each("XADD @ 1-{n} f {n}")(numbers), f"XGROUP CREATE @ {group} 0", *reads]


def write_members(numbers):
    members = [json.dumps({f"m{number}": {"n": number} for number in page}, separators=(",", ":")) for page in pages(numbers)]
    return [f"JSON.MERGE @ $.items {page}" for page in members]


def reply(command):
    return lambda client, key: client.ask_about(key, command)


def printed(command):
    return lambda client, key: client.node.ok(command, key).splitlines()


def scan(client, command, key):
    cursor, found = b"0", []
    while True:
        cursor, page = client.ok([command, key, cursor, "COUNT", 10 * PAGE])
        found += page
        if cursor == b"0":
            return found


def by_id(client, key, command):
    """The entries that XRANGE or XPENDING lists."""
    found = []
    while page := client.ask_about(key, command.format(start="(" + found[-1][0].decode() if found else "-", count=10 * PAGE)):
        found += page
    return found


def read_hash(client, key):
    return pairs(scan(client, "HSCAN", key))


def read_expiring_fields(client, key):
    fields = read_hash(client, key)
    ttls = [ttl for page in pages(list(fields)) for ttl in client.ok(["HTTL", key, "FIELDS", len(page), *page])]
    return {name: (value, round(ttl / DAY)) for (name, value), ttl in zip(fields.items(), ttls)}


def read_sorted_set(client, key):
    return pairs(scan(client, "ZSCAN", key))


def read_stream(client, key):
    """ID -> (fields, the group and consumer of each delivery that is pending)"""
    entries = {entry_id: (fields, []) for entry_id, fields in by_id(client, key, "XRANGE @ {start} + COUNT {count}")}
    for group in sorted(pairs(group)[b"name"].decode() for group in client.ok(["XINFO", "GROUPS", key])):
        for entry_id, consumer, *_ in by_id(client, key, f"XPENDING @ {group} {{start}} + {{count}}"):
            entries[entry_id][1].append((group, consumer))
    return entries


def without_groups(entries):
    return {entry_id: (fields, []) for entry_id, (fields, _) in entries.items()}


def read_items(client, key):
    """Only an export can read a document that exceeds --command-memory."""
    (document,) = client.run(["JSON.GET", key])
    items = (client.node.export()[0, key][1] if is_error(document) else json.loads(document))["items"]
    return list(items.items()) if isinstance(items, dict) else items


ARRAY = {"read": read_items, "create": lambda _: ['JSON.SET @ $ {"items":[]}'], "trim": "JSON.SET @ $.items []"}
OBJECT = {"read": read_items, "create": lambda _: ['JSON.SET @ $ {"items":{}}'], "trim": "JSON.CLEAR @ $.items"}
STRING = {"read": reply("GET @"), "cells": 0}

FORMS = [
    Form("string", "string", lambda numbers: [f"SET @ {text(numbers)}"], limit=MAX_VALUE, **STRING),
    Form("counter", "string", lambda _: [f"INCRBY @ {2**63 - 1}"], limit=1, **STRING),
    Form("bitmap", "bitmap", write_bits, limit=MAX_VALUE * 8 // CHUNK_BITS, **STRING),
    Form("bitmap_from_string", "bitmap", write_bit_into_text, create=lambda size: ["SET @ " + "x" * size], limit=SPLIT_BYTES, **STRING),
    Form("hyperloglog", "hyperloglog", paged("PFADD @", "{n}"), reply("PFCOUNT @"), cells=0, limit=20_000),
    Form("flag", "flag", lambda _: ["flag @ on"], printed("flag"), cells=0, limit=1, by_kvctl=True),
    Form("disable_wins_flag", "dw_flag", lambda _: ["CRDT.DWENABLE @"], reply("CRDT.DWGET @"), cells=0, limit=1),
    Form("register", "mv_register", lambda numbers: [f"mv @ {text(numbers)}"], lambda client, key: sorted(printed("mv")(client, key)),
         cells=0, limit=MAX_VALUE, by_kvctl=True),
    Form("hash", "hash", paged("HSET @", "f{n} {n}"), read_hash),
    Form("hash_of_counters", "hash", each("HINCRBY @ f{n} 7"), read_hash),
    Form("hash_with_field_ttls", "hash", write_expiring_fields, read_expiring_fields, cells=2),
    Form("set", "set", paged("SADD @", "m{n}"), lambda client, key: set(scan(client, "SSCAN", key))),
    Form("remove_wins_set", "rw_set", paged("CRDT.RWADD @", "m{n}"), reply("CRDT.RWMEMBERS @")),
    Form("sorted_set", "sorted_set", paged("ZADD @", "{n} m{n}"), read_sorted_set, trim="ZREMRANGEBYRANK @ 0 -1"),
    Form("sorted_set_of_counters", "sorted_set", each("ZINCRBY @ 7 m{n}"), read_sorted_set, trim="ZREMRANGEBYRANK @ 0 -1"),
    Form("list", "list", paged("RPUSH @", "{n}"), reply("LRANGE @ 0 -1"), trim="LTRIM @ 1 0"),
    Form("stream", "stream", each("XADD @ 1-{n} f {n}"), read_stream, trim="XTRIM @ MAXLEN 0"),
    Form("stream_with_groups", "stream", write_pending_entries, read_stream, cells=2, exported=without_groups),
    Form("json_array", "json", paged("JSON.ARRAPPEND @ $.items", "{n}"), overwrite=("JSON.SET @ $ 1", "JSON.GET @"), **ARRAY),
    Form("json_objects", "json", write_members, cells=3, **OBJECT),
]

# Two nodes can each add 17 MiB to a document, whose limit is 32 MiB.
LONG_TEXTS = Form("json_of_long_texts", "json", each('JSON.ARRAPPEND @ $.items "{n:0131072}"'), limit=136, **ARRAY)
