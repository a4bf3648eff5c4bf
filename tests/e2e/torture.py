#!/usr/bin/env python3
"""Runs every fault of cluster_faults.py, strong_faults.py, split_faults.py and worker_faults.py several times on real nodes, and prints a
table for each.

  tests/e2e/torture.py [--runs 10] [--keys ordinary|strong|split|jobs] [--fault TEXT] [--seed N]

`./dev torture` builds what it needs first
"""

import argparse
import concurrent.futures
import pathlib
import random
import statistics
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "support"))

import cluster_faults  # noqa: E402
import harness  # noqa: E402
import split_faults  # noqa: E402
import strong_faults  # noqa: E402
import worker_faults  # noqa: E402

STRONG_ROUNDS = 3  # faults in one run


def run_once(run, fault, seed):
    """(the first line of the error, None) or (None, figures)"""
    try:
        with harness.Lab() as lab:
            return None, run(lab, fault, seed)
    except Exception as error:  # noqa: BLE001: the other runs go on
        print(f"FAIL {fault} (seed {seed}): {error}\n" + "\n".join(getattr(error, "__notes__", [])), flush=True)
        return (str(error) or repr(error)).splitlines()[0], None


def run_strong(lab, fault, seed):
    return strong_faults.run(lab, fault, seed, STRONG_ROUNDS)


def ordinary_cells(runs):
    return [f"{sum(int(figures.split()[0]) for figures in runs):,}"]


def strong_cells(runs):
    counts = [f"{sum(getattr(figures, name) for figures in runs):,}" for name in ("answered", "unknown", "refused", "grants")]
    failovers = [seconds for figures in runs for seconds in figures.failovers]
    return [*counts, f"median {statistics.median(failovers):.2f} s, at most {max(failovers):.2f} s" if failovers else ""]


ORDINARY_COLUMNS = ["Fault", "Runs", "Answered writes", "Lost, diverged or resurrected"]
STRONG_COLUMNS = ["Fault, with strong keys", "Runs", "Answered", "Unknown", "Refused", "Locks granted", "First answer after a kill", "Violations"]
SPLIT_COLUMNS = ["Fault, at each step of a split", "Runs", "Answered writes", "Lost, doubled or in the wrong shard"]
JOB_COLUMNS = ["Fault, at each node of a job queue", "Runs", "Acknowledged jobs", "Lost or run twice"]
TABLES = {
    "ordinary": (cluster_faults.FAULTS, cluster_faults.run, ORDINARY_COLUMNS, ordinary_cells),
    "strong": (strong_faults.FAULTS, run_strong, STRONG_COLUMNS, strong_cells),
    "split": (split_faults.FAULTS, split_faults.run, SPLIT_COLUMNS, ordinary_cells),
    "jobs": (worker_faults.FAULTS, worker_faults.run, JOB_COLUMNS, ordinary_cells),
}


def print_row(cells):
    print(f"| {' | '.join(cells)} |", flush=True)


def print_table(keys, faults, seeds):
    """Runs the faults, and returns the number of runs that failed."""
    _, run, columns, cells_of = TABLES[keys]
    print()
    print_row(columns)
    print("|---" * len(columns) + "|")
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        for fault in faults:
            runs = list(pool.map(run_once, [run] * len(seeds), [fault] * len(seeds), seeds))
            wrong = [reason for reason, _ in runs if reason]
            print_row([fault, str(len(seeds)), *cells_of([figures for _, figures in runs if figures]), "; ".join(wrong) or "none"])
            failed += len(wrong)
    return failed


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=10, help="of each fault (default: %(default)s)")
    parser.add_argument("--keys", choices=TABLES, help="only the faults with these keys, those during a split, or those of a job queue")
    parser.add_argument("--fault", default="", metavar="TEXT", help="only those whose name contains it")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 30))
    options = parser.parse_args()
    known = {keys: faults for keys, (faults, *_) in TABLES.items() if options.keys in (None, keys)}
    chosen = {keys: [fault for fault in faults if options.fault in fault] for keys, faults in known.items()}
    if not any(chosen.values()):
        parser.error(f"no fault is called '{options.fault}'; there are: {'; '.join(fault for faults in known.values() for fault in faults)}")
    print(f"seeds from {options.seed}")
    seeds = range(options.seed, options.seed + options.runs)
    failed = sum(print_table(keys, faults, seeds) for keys, faults in chosen.items() if faults)
    print(f"\n{options.runs * sum(map(len, chosen.values())) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
