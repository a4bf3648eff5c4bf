"""Generators of Lua scripts: calls of commands, conversions of values, errors, patterns and the libraries that scripts find."""

import hashlib

from generate import SCRIPT_KEYS, command

LIBRARY = "mylib"
_NUMBERS = ["0", "1", "-1", "3.99", "-3.99", "7", "42", "1e3", "2^31", "2^53", "1e15", "0.1", "1/3", "-0.5", "1e17"]
_TEXTS = ["", "a", "hello", "hello world", "12", "3.5", "key=value", "a,b,,c", "x\\0y", "\\255\\1", "line\\nline", "%d", "(x)"]
_PATTERNS = ["l+", "(%w+)=(%w+)", "^%s*(.-)%s*$", "%d+", "[^,]*", "()", "%f[%w]%w+", "%b()", "(.)%1", ".-", "x*", "%", "[a", "(", "a$"]
_FORMATS = ["%d", "%5.2f", "%s", "%q", "%x", "%05d", "%g", "%c", "%10s|", "%%"]
_JSON = ['[1,2,3]', '{"a":1}', '{"a":{"b":[true,false,null]}}', '"text"', '[]', '{}', '[1.5,-2e3]', '{bad', '"\\\\u00e9"', '[1,', '12']
_ERRORS = ["error('boom')", "error({err='MY fault'})", "error(5)", "local t = nil; t.x = 1", "x = 1", "return nothing",
           "redis.call('NOSUCH')",
           "redis.call('GET')", "redis.call()", "redis.call('GET', {})", "redis.call('MULTI')",
           "redis.call('SUBSCRIBE', 'x:1')", "redis.call = 1",
           "return 1 +", "assert(false, 'no')", "return redis.error_reply('ERR own')", "return {err='two words'}", "redis.setresp(4)",
           "rawset(_G, 'x', 1)", "return #nil", "return {} .. 'a'", "return 1 < 'a'", "string.rep()", "return ('x'):rep(-1, 2)", "if x"]
_PROTECTED = ["return {{pcall(function() {error} end)}}", "return redis.pcall({call})", "local r = redis.pcall({call}); return type(r)",
              "return {{xpcall(function() {error} end, function(e) return type(e) end)}}"]


class _Lua:
    """Draws expressions and statements whose value is the same on every server."""

    def __init__(self, draw):
        self.draw = draw

    def text(self):
        return "'" + self.draw.choice(_TEXTS).replace("'", "\\'") + "'"

    def call(self):
        draw, key = self.draw, self.draw.choice(["KEYS[1]", f"'{self.draw.choice(SCRIPT_KEYS)}'"])

        def value():
            return draw.choice(["ARGV[1]", self.text(), draw.choice(_NUMBERS)])

        return draw.choice([
            lambda: f"'GET', {key}", lambda: f"'SET', {key}, {value()}", lambda: f"'INCRBY', {key}, {draw.choice([1, 5, -3])}",
            lambda: f"'APPEND', {key}, {value()}", lambda: f"'STRLEN', {key}", lambda: f"'TYPE', {key}", lambda: f"'DEL', {key}",
            lambda: f"'SET', {key}, {value()}, 'NX'", lambda: f"'EXISTS', {key}", lambda: f"'HSET', 'x:h', 'f', {value()}",
            lambda: "'HGETALL', 'x:h'", lambda: "'HGET', 'x:h', 'none'", lambda: f"'RPUSH', 'x:l', {value()}, 'b'",
            lambda: "'LRANGE', 'x:l', 0, 5", lambda: "'LPOP', 'x:l'", lambda: f"'ZADD', 'x:z', {draw.choice([1, 2.5, -3])}, 'm'",
            lambda: "'ZSCORE', 'x:z', 'm'", lambda: "'ZRANGE', 'x:z', 0, -1, 'WITHSCORES'", lambda: "'PING'", lambda: f"'ECHO', {value()}",
            lambda: "'SELECT', 3", lambda: f"'PUBLISH', 'news', {value()}", lambda: "'SISMEMBER', 'x:e', 'a'",
        ])()

    def expression(self, depth=0):
        draw = self.draw
        simple = [lambda: draw.choice(_NUMBERS), self.text, lambda: draw.choice(["true", "false", "nil"]), lambda: "ARGV[1]",
                  lambda: "KEYS[1]", lambda: "#KEYS + #ARGV"]
        if depth > 2:
            return draw.choice(simple)()

        def inner():
            return self.expression(depth + 1)

        return draw.choice([
            *simple,
            lambda: "{" + ", ".join(inner() for _ in range(draw.randrange(5))) + "}",
            lambda: f"tostring({inner()}) == nil", lambda: f"type({inner()})", lambda: f"tonumber({self.text()})",
            lambda: f"{{string.find({self.text()}, '{draw.choice(_PATTERNS)}')}}",
            lambda: f"{{string.gsub({self.text()}, '{draw.choice(_PATTERNS)}', '<%0>')}}",
            lambda: f"{{string.match({self.text()}, '{draw.choice(_PATTERNS)}')}}",
            lambda: f"string.format('{draw.choice(_FORMATS)}', {draw.choice(['7', '65', '3.25'])})",
            lambda: f"({self.text()}):{draw.choice(['upper', 'lower', 'len', 'reverse'])}()",
            lambda: f"{{string.byte({self.text()}, 1, -1)}}", lambda: f"math.floor({draw.choice(_NUMBERS)})",
            lambda: f"redis.sha1hex({self.text()})", lambda: f"redis.status_reply({self.text()})",
            lambda: f"{{{draw.choice(['ok', 'err', 'big_number'])} = {self.text()}}}", lambda: f"{{double = {draw.choice(_NUMBERS)}}}",
            lambda: f"redis.call({self.call()})", lambda: f"redis.pcall({self.call()})",
            lambda: self.library(),
        ])()

    def library(self):
        draw = self.draw

        def json():
            return "'" + draw.choice(_JSON) + "'"

        def number():
            return draw.choice(["0", "1", "255", "-1", "2^31", "65536", "3.7"])

        return draw.choice([
            lambda: f"cjson.encode(cjson.decode({json()}))", lambda: f"cjson.encode({{{draw.choice(_NUMBERS)}, {self.text()}}})",
            lambda: f"cjson.decode({json()})", lambda: f"cmsgpack.unpack(cmsgpack.pack({{{number()}, {self.text()}}}))",
            lambda: f"cmsgpack.pack({number()}, {self.text()})",
            lambda: f"struct.pack('>I4hB', {draw.randrange(70000)}, {draw.randrange(-9, 9)}, 7)",
            lambda: f"{{struct.unpack('<i2s', struct.pack('<i2s', {draw.randrange(-99, 99)}, {self.text()}))}}",
            lambda: f"bit.{draw.choice(['band', 'bor', 'bxor', 'lshift', 'rshift', 'arshift'])}({number()}, {draw.randrange(33)})",
            lambda: f"bit.tohex({number()})", lambda: f"bit.bnot({number()})",
        ])()

    def script(self):
        draw = self.draw
        if draw.maybe(0.12):
            return draw.choice(_ERRORS)
        if draw.maybe(0.12):
            return draw.choice(_PROTECTED).format(error=draw.choice(_ERRORS[:12]), call=self.call())
        lines = ["redis.setresp(3)"] if draw.maybe(0.15) else []
        lines += [f"redis.call({self.call()})" for _ in range(draw.randrange(3))]
        return draw.choice(["\n", "; "]).join([*lines, "return " + self.expression()])


# Each is loaded before it is asked for by its name.
_READING = ["return redis.call('GET', KEYS[1])", "return {KEYS, ARGV}", "return #ARGV", "return redis.call('SET', 'x:1', 1)"]
_KNOWN = ["return 1", *_READING]


def _sha(text):
    return hashlib.sha1(text.encode()).hexdigest()


def _library(draw):
    flags = draw.choice(["", "", ", flags={'no-writes'}", ", description='text'"])
    return (f"#!lua name={LIBRARY}\nredis.register_function{{function_name='{draw.choice(['f', 'g'])}', callback=function(keys, args) "
            f"{draw.choice(['return {keys, args}', 'return redis.call([[SET]], keys[1], 1)', 'error([[boom]])'])} end{flags}}}")


def known_scripts(draw):
    """Commands that make scripts and functions known."""
    return [*(command("SCRIPT", "LOAD", script) for script in _KNOWN), command("FUNCTION", "LOAD", "REPLACE", _library(draw))]


def scripts(draw):
    lua = _Lua(draw)

    def arguments(*first):
        keys = draw.some(SCRIPT_KEYS, 2)
        return [*first, len(keys), *keys, *draw.option(draw.some(_TEXTS, 2), share=0.8)]

    return {
        "EVAL": lambda: arguments(lua.script()),
        "EVAL_RO": lambda: arguments(draw.choice([*_READING, lua.script()])),
        "EVALSHA": lambda: arguments(_sha(draw.choice(_KNOWN))),
        "EVALSHA_RO": lambda: arguments(_sha(draw.choice(_KNOWN))),
        "SCRIPT|LOAD": lambda: [draw.choice(_KNOWN)],
        "SCRIPT|EXISTS": lambda: draw.some([*map(_sha, _KNOWN), "0" * 40, "nothing", ""], 3),
        "SCRIPT|FLUSH": lambda: draw.option([draw.choice(["ASYNC", "SYNC"])]),
        "SCRIPT|KILL": lambda: [],
        "FCALL": lambda: arguments(draw.choice("fFg")),
        "FCALL_RO": lambda: arguments(draw.choice("fFg")),
        "FUNCTION|LOAD": lambda: [*draw.option(["REPLACE"], share=0.9), _library(draw)],
        "FUNCTION|LIST": lambda: draw.in_any_order(
            draw.option(["LIBRARYNAME", draw.choice(["*", "my*", "none"])]), draw.option(["WITHCODE"])),
        "FUNCTION|FLUSH": lambda: draw.option([draw.choice(["ASYNC", "SYNC"])]),
        "FUNCTION|DELETE": lambda: [draw.choice([LIBRARY, "nothing"])],
        "FUNCTION|KILL": lambda: [],
    }
