#!/usr/bin/env python3
"""Writes one C++ file with every example in docs/guide/cpp-*.md and in the comments of the public headers.

usage: snippets.py ROOT FILE
"""

import pathlib
import re
import sys


def of_document(text):
    return [block.splitlines() for block in re.findall(r"```cpp\n(.*?)```", text, re.DOTALL)]


def of_header(text):
    """An example in a comment is indented by three spaces, and its first line has a semicolon."""
    blocks = re.findall(r"(?:^//   .*\n(?://\n)?)+", text, re.MULTILINE)
    examples = [[line[5:] for line in block.splitlines()] for block in blocks]
    return [lines for lines in examples if ";" in lines[0]]


def function(number, lines):
    is_coroutine = any("co_await" in line for line in lines)
    body = "\n".join("    " + line for line in lines if not line.startswith("#include"))
    result, end = ("asio::awaitable<void>", "  co_return;\n") if is_coroutine else ("void", "")
    return f"{result} example_{number}(starling::Client& client) {{\n  (void)client;\n  {{\n{body}\n  }}\n{end}}}\n"


def main():
    root, out = pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2])
    sources = {path: of_header(path.read_text()) for path in sorted((root / "client/include/starling").glob("*.h"))}
    sources |= {path: of_document(path.read_text()) for path in sorted((root / "docs/guide").glob("cpp-*.md"))}
    text = (
        "#include <chrono>\n#include <iostream>\n#include <thread>\n#include <asio/this_coro.hpp>\n#include <starling/async_client.h>\n"
        "#include <starling/client.h>\nusing namespace std::chrono_literals;\ntemplate <typename T>\nvoid use(T&&) {}\n"
    )
    number = 0
    for path, examples in sources.items():
        for lines in examples:
            number += 1
            text += f'\n// {path.relative_to(root)}\n{function(number, lines)}'
    if number < 6:
        sys.exit(f"only {number} examples were found; did their form change?")
    out.write_text(text)
    print(f"{number} examples")


if __name__ == "__main__":
    main()
