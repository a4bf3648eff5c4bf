"""Hides the replies in which kvd follows Redis 7.4 instead of 7.0. `differential.py --current` compares those with later servers."""

import re

LATER_FIELDS = {b"inactive", b"active-time", b"entry-id", b"timestamp-created", b"timestamp-last-updated"}
FRACTION_OR_EXPONENT = re.compile(rb"-?\d+(\.\d*[1-9]|(\.\d+)?e[+-]\d+|\d{17,})")


def _with_plain_floats(reply):
    """Redis 7.0 prints 17 digits."""
    if type(reply) is bytes:
        return b"%.17g" % float(reply) if FRACTION_OR_EXPONENT.fullmatch(reply) else reply
    return type(reply)(map(_with_plain_floats, reply)) if type(reply) in (list, tuple) else reply


def _fields(reply):
    flat = reply[1] if type(reply) is tuple else reply
    return dict(zip(flat[::2], flat[1::2]))


def _without(reply, names):
    flat = [word for name, value in _fields(reply).items() if name not in names for word in (name, value)]
    return (reply[0], flat) if type(reply) is tuple else flat


def _busy(consumers):
    """Redis 7.0 creates a consumer only when it gets entries."""
    return [_without(one, LATER_FIELDS) for one in consumers if _fields(one)[b"pending"]]


def as_in_both_versions(name, reply):
    if name.startswith(("z", "bz", "geo", "eval", "fcall")):
        return _with_plain_floats(reply)
    if name == "xgroup|createconsumer":
        return 0
    if name == "xinfo|consumers":
        return _busy(reply)
    if name == "xinfo|groups":
        return [_without(group, {b"consumers"}) for group in reply]
    if name == "xinfo|stream" and type(groups := _fields(reply)[b"groups"]) is list:
        return [_without(reply, {b"groups"}), [[_without(group, {b"consumers"}), _busy(_fields(group)[b"consumers"])] for group in groups]]
    if name == "acl|log" and type(reply) is list:
        return [_without(line, LATER_FIELDS) for line in reply]
    return _without(reply, {b"version"}) if name == "hello" else reply
