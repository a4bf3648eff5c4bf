#!/usr/bin/env python3
"""Compares kvd with Redis: the same random commands to both, the same replies from both.

docs/internals/testing.md lists the allowed differences. A difference is shrunk to a short script for
redis-cli and printed with both replies. The last line is 'N commands, M differences'; the exit status is 1 if there are
differences or if a command or an option was not covered often enough.

  tests/differential/differential.py                            a kvd of its own from build/bin, 340,000 commands
  tests/differential/differential.py --resp 127.0.0.1:6380      a door that is open already; its data is deleted!
  tests/differential/differential.py --self-test                Redis against Redis, then with planted mistakes that must be found
"""

import argparse
import collections
import contextlib
import pathlib
import random
import signal
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e" / "support"))

from command_facts import ALWAYS_AN_ERROR, FAMILIES, NEVER_COMPARED, CommandTable, missing_in_page  # noqa: E402
from command_mix import CommandMix  # noqa: E402
from current_mix import OF_SERVER, CurrentMix  # noqa: E402
from scenarios import SCENARIOS  # noqa: E402
from compare_servers import ServerComparison  # noqa: E402
from large_mix import LargeMix  # noqa: E402
from planted_faults import FAULTS, FaultyConnection  # noqa: E402
from resp_client import Closed, Connection, is_error, is_nil, kind_of  # noqa: E402
from roaming import RoamingCluster, differs_in_a_cluster  # noqa: E402
from servers import RunningServer, Kvd, Redis, current_server, harness  # noqa: E402
from several_clients import SeveralClients  # noqa: E402
from shrink import as_report, shrink  # noqa: E402
from side_effects import compare_side_effects, mix_with_side_effects  # noqa: E402
from strong_follower import StrongFollower  # noqa: E402

ALL_COMMANDS = 340_000
IN_TURNS = ("--long-cells", "2", "--turn-us", "0", "--io-threads", "1")
LEAST_OF_COMMAND, LEAST_OF_OPTION = 150, 15  # in a whole run
LEAST_MALFORMED = 0.05  # share of the commands that were drawn
LEAST_TELLING = 0.60  # share of replies that are neither an error nor nil


class Coverage:
    """Counts commands and options, and how Redis answered them."""

    def __init__(self, table, families, without=()):
        self.table, self.families, self.without = table, families, without
        self.total = 0
        self.outcomes = collections.Counter()  # (name, "telling", "nil" or "error")
        self.options = collections.Counter()  # (name, option)

    def saw(self, command, reply):
        self.total += 1
        name = self.table.name_of(command)
        outcome = "error" if is_error(reply) else "nil" if is_nil(reply) else "telling"
        self.outcomes[name, outcome] += 1
        if outcome != "error" or name in ALWAYS_AN_ERROR:
            for option in self.table.options_in(name, command):
                self.options[name, option] += 1

    def count(self, name):
        """How often the command ran without an error."""
        answered = ["telling", "nil"] + (["error"] if name in ALWAYS_AN_ERROR else [])
        return sum(self.outcomes[name, outcome] for outcome in answered)

    def telling(self, names=None):
        counts = collections.Counter()
        for (name, outcome), count in self.outcomes.items():
            if names is None or name in names:
                counts[outcome] += count
        return counts["telling"] / max(1, counts.total())

    def missing(self):
        """The commands and options that ran too seldom for a whole run, one line each."""
        lines = []
        for name in self.table.of_families(self.families):
            if name in self.without:
                continue
            if self.count(name) < LEAST_OF_COMMAND:
                lines.append(f"{name} ran {self.count(name)} times, not {LEAST_OF_COMMAND}")
            for option in sorted(self.table.options[name]):
                count = self.options[name, option]
                if count < LEAST_OF_OPTION:
                    lines.append(f"{name} ran {count} times with {option.decode()}, not {LEAST_OF_OPTION}")
        if self.telling() < LEAST_TELLING:
            lines.append(f"only {self.telling():.0%} of the replies said something, not {LEAST_TELLING:.0%}")
        return lines

    def print(self):
        for family in self.families:
            names = self.table.of_families([family])
            share = self.telling(set(names))
            print(f"{family}: {len(names)} commands, {share:.0%} of the replies are neither errors nor nil")
            for name in names:
                options = [f"{option.decode()} {self.options[name, option]}" for option in sorted(self.table.options[name])]
                errors = self.outcomes[name, "error"]
                print(f"  {name:18} {self.count(name):6} and {errors:5} errors  {'  '.join(options)}")


class Run:
    """One series of episodes against one pair of servers."""

    def __init__(self, table, addresses, options, connect=None):
        self.table, self.options, self.addresses = table, options, addresses
        self.comparison = ServerComparison(table, addresses, connect, is_exact=bool(options.current))
        self.coverage = Coverage(table, options.families, options.without)
        self.mix = None
        self.directed = 0  # commands of the scenarios and of several clients, which do not count as covered
        self.kinds = collections.Counter()  # command and kinds of replies -> how often
        self.reports = []

    def protocols(self):
        return {"2": [2], "3": [3], "both": [2, 3]}[self.options.resp_version]

    def random_part(self, commands):
        options = self.options
        self.mix = mix = (CurrentMix(options.seed, options.current) if options.current else LargeMix(options.seed) if options.large
                          else CommandMix(options.seed, options.families, options.without))
        turn = 0
        while self.coverage.total < commands and not self._had_enough():
            steps = [step for step in mix.episode() if not (options.roaming and differs_in_a_cluster(step.command))]
            self._episode(self.protocols()[turn % len(self.protocols())], steps, self.coverage.saw)
            turn += 1

    def missing(self):
        lines = self.coverage.missing()
        malformed = self.mix.malformed / max(1, self.mix.made)
        if malformed < LEAST_MALFORMED:
            lines.append(f"only {malformed:.1%} of the commands were malformed, not {LEAST_MALFORMED:.0%}")
        return lines

    def directed_part(self):
        for protocol in self.protocols():
            for scenario in SCENARIOS:
                steps = [s for s in scenario(self.table) if self.table.name_of(s.command) not in self.options.without]
                self._episode(protocol, steps, self._saw_directed)

    def several_clients(self, commands):
        """Plays clients that wait for elements and clients that push them."""
        for protocol in self.protocols():
            clients = SeveralClients(self.addresses, protocol, self.options.seed, self.options.strong)
            clients.run(commands // len(self.protocols()))
            self.directed += clients.commands
            if clients.reports:
                self.kinds["several clients at once"] += 1
                print("\n" + "\n".join(clients.reports), flush=True)

    def side_effects(self, commands):
        options = self.options
        mix = CurrentMix(options.seed, options.current) if options.current else mix_with_side_effects(options.seed)
        ran, reports = compare_side_effects(self.addresses, mix, commands, options)
        self.directed += ran
        for report in reports:
            self.kinds["side effects"] += 1
            print(f"\n{report}", flush=True)

    def _saw_directed(self, *_):
        self.directed += 1

    def _had_enough(self):
        return self.options.stop_after and self.kinds.total() >= self.options.stop_after

    def _episode(self, protocol, steps, saw):
        """Plays all steps. After a difference it empties both sides and plays the rest."""
        while steps and not self._had_enough():
            self.comparison.reset(protocol)
            difference = self.comparison.play(steps, saw)
            if difference is None:
                return
            self._note(protocol, difference)
            at = next(i for i, step in enumerate(steps) if step is difference.origin)
            steps = steps[at + 1 :]

    def _note(self, protocol, difference):
        name = self.table.name_of(difference.script[-1].command).upper()
        kind = f"{name}: redis {kind_of(difference.one)}, other {kind_of(difference.other)}"
        self.kinds[kind] += 1
        if self.kinds[kind] > 1:
            return
        best, note = shrink(difference, lambda script: self._replay(protocol, script))
        self.reports.append(best)
        if not self.options.silent:
            print(f"\n{as_report(best, self.addresses[1], note)}", flush=True)

    def _replay(self, protocol, script):
        """The difference, or None. A script that Redis does not answer shows none."""
        self.comparison.reset(protocol)
        try:
            return self.comparison.play(script)
        except Closed:
            return None


def main():
    options = parse_options()
    program = harness.BIN / "command_table_json"
    if not program.exists():
        sys.exit(f"no {program}; `./dev build command_table_json` makes it, or set STARLING_BIN")
    table = CommandTable(program)
    if options.current:
        with Redis(program=current_server(options.current)) as server:
            return compare_with_current(table, server, options)
    with Redis() as redis:
        wrong = table.wrong_facts(Connection(redis.address, 2)) + missing_in_page(Connection(redis.address, 2))
        if wrong:
            sys.exit("the command table is wrong:\n" + "\n".join(wrong))
        return self_test(table, redis, options) if options.self_test else compare(table, redis, options)


def compare(table, redis, options):
    print(f"seed {options.seed}, families {','.join(options.families)}, RESP {options.resp_version}", flush=True)
    start = time.monotonic()
    with contextlib.ExitStack() as stack:
        other = stack.enter_context(other_side(options))
        connect = other.connect if options.roaming else with_fault(other, options.fault)
        run = Run(table, (redis.address, other.address), options, connect)
        wrong = table.wrong_key_specs([Connection(address, 2) for address in run.addresses])
        if wrong:
            sys.exit("COMMAND INFO is wrong:\n" + "\n".join(wrong))
        try:
            if not options.roaming:
                run.directed_part()
            if {"list", "zset"} <= set(options.families) and not (options.fault or options.in_turns or options.roaming):
                run.several_clients(max(2_000, options.commands // 20))
                run.side_effects(options.commands // 60)
            run.random_part(options.commands)
        except (Closed, OSError) as end:
            print(f"a server went away: {end}\n{other.last_words()}")
            run.kinds["a server went away"] += 1
        run.comparison.close()
    # In a short run a command may be rare by chance, so coverage is not checked.
    missing = run.missing() if options.commands >= ALL_COMMANDS and not (options.roaming or options.large) else []
    if options.counts:
        run.coverage.print()
    if options.roaming:
        print(", ".join(f"{count} times {name}" for name, count in other.done.most_common()))
    for line in missing:
        print(f"not covered: {line}")
    for kind, count in run.kinds.most_common():
        print(f"{count:5} times {kind}")
    seconds = time.monotonic() - start
    print(f"{run.coverage.telling():.0%} of the replies are neither errors nor nil; {seconds:.1f} s")
    print(f"{run.coverage.total + run.directed} commands, {run.kinds.total()} differences")
    return 1 if run.kinds or missing else 0


def compare_with_current(table, server, options):
    with other_side(options) as other:
        run = Run(table, (server.address, other.address), options)
        unnamed = table.unnamed_options(*(Connection(address, 2) for address in run.addresses))
        run.side_effects(options.commands // 5)
        run.random_part(options.commands)
        run.comparison.close()
    for line in unnamed:
        print(line)
    print(f"{run.coverage.total + run.directed} commands, {run.kinds.total() + len(unnamed)} differences")
    return 1 if run.kinds or unnamed else 0


def with_fault(server, fault):
    return (lambda protocol: FaultyConnection(Connection(server.address, protocol), fault)) if fault else None


def other_side(options):
    if options.roaming:
        return RoamingCluster(options.seed)
    if options.strong:
        return StrongFollower(*(IN_TURNS if options.in_turns else ()))
    if options.door:
        return RunningServer(options.door)
    if options.against_redis or options.fault:
        return Redis()
    return Kvd(*IN_TURNS) if options.in_turns else Kvd()


def self_test(table, redis, options):
    """Redis must equal Redis, and each planted mistake must be found and shrunk to a few lines."""
    options.silent, options.stop_after = True, 1
    failures = 0
    with Redis() as other:
        for fault in [None, *FAULTS]:
            run = Run(table, (redis.address, other.address), options, with_fault(other, fault))
            run.random_part(30_000 if fault else 60_000)
            run.comparison.close()
            lengths = [len(found.script) for found in run.reports]
            is_right = lengths != [] and max(lengths) <= 12 if fault else not lengths
            failures += not is_right
            said = f"found, {lengths[0]} commands are left" if lengths else "no difference"
            verdict, what = "ok" if is_right else "FAIL", fault or "Redis against Redis"
            print(f"{verdict:4} {what}: {said} ({run.coverage.total} ran)", flush=True)
            if not is_right:
                for report in run.reports:
                    print(as_report(report, other.address, ""))
    print(f"{len(FAULTS) + 1 - failures} passed, {failures} failed")
    return 1 if failures else 0


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--commands", type=int, default=ALL_COMMANDS, metavar="N", help="default: %(default)s")
    parser.add_argument("--quick", action="store_true", help="20,000 commands")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), metavar="S", help="default: any")
    parser.add_argument("--families", default=",".join(f for f in FAMILIES if f != "scripts"), metavar="A,B", help="default: %(default)s")
    parser.add_argument("--resp", action="append", default=[], metavar="2|3|both|ADDR:PORT",
                        help="version (default: both); or an open door, the data behind which is deleted")
    parser.add_argument("--counts", action="store_true", help="print what each family covered")
    parser.add_argument("--without", default="", metavar="A,B", help="commands to leave out, such as zmpop,object|freq")
    parser.add_argument("--stop-after", type=int, default=1000, metavar="M",
                        help="differences; 0: never (default: %(default)s)")
    parser.add_argument("--in-turns", action="store_true", help="what looks at more than two cells takes long in kvd")
    parser.add_argument("--large", action="store_true", help="a few large collections instead of the families")
    parser.add_argument("--current", choices=list(OF_SERVER), help="the later commands, compared with this server")
    other = parser.add_mutually_exclusive_group()
    other.add_argument("--roaming", action="store_true", help="three nodes in turn, which restart and are cut off")
    other.add_argument("--strong", action="store_true", help="strong keys, at a follower of three voters")
    other.add_argument("--against-redis", action="store_true", help="a second Redis instead of kvd")
    other.add_argument("--fault", choices=list(FAULTS), help="a second Redis with a planted mistake")
    parser.add_argument("--self-test", action="store_true", help="test the tester")
    options = parser.parse_args()
    options.silent, options.resp_version, options.door = False, "both", None
    for given in options.resp:
        if given in ("2", "3", "both"):
            options.resp_version = given
        elif ":" in given:
            options.door = given
        else:
            parser.error(f"--resp {given}: neither 2, 3, both nor ADDR:PORT")
    if options.quick:
        options.commands = 20_000
    options.families = options.families.split(",")
    if options.roaming and "server" in options.families:
        options.families.remove("server")  # settings, names and subscriptions stay at one node
    options.without = (set(options.without.lower().split(",")) - {""}) | NEVER_COMPARED
    unknown = set(options.families) - set(FAMILIES)
    if unknown:
        parser.error(f"no family {', '.join(sorted(unknown))}; there are {', '.join(FAMILIES)}")
    return options


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # the servers end with us
    try:
        sys.exit(main())
    except harness.SkipAnywhere as missing:
        print(missing)
        sys.exit(harness.EXIT_SKIPPED)
    except harness.Skip as missing:
        sys.exit(str(missing))
