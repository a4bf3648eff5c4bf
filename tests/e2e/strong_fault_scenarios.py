"""One short run for every fault of strong_faults.py; `./dev torture` makes more and longer ones."""

import random

import strong_faults
from harness import check, eventually


def _scenario(fault):
    def scenario(lab):
        return str(strong_faults.run(lab, fault, random.SystemRandom().randrange(1 << 30)))

    scenario.__doc__ = f"{fault}: strong keys are linearizable, no lock has two holders, and every node answers again"
    scenario.__module__ = __name__
    return scenario


for _fault, (_happen, _) in strong_faults.FAULTS.items():
    globals()[f"scenario_{_happen.__name__}"] = _scenario(_fault)


def scenario_ordinary_keys_fail_the_checks(lab):
    """without a rule, the same clients see a history that is not linearizable during a partition, and a lock with two holders"""
    cluster = strong_faults.StrongCluster(lab, seed=1)
    with strong_faults.partition(cluster, cluster.nodes[0]), cluster.workload as workload:
        workload.await_progress(cluster.nodes, "during the partition", answers=100)
        eventually(workload.find_two_holders, "a lock has two holders")
    check(workload.find_nonlinearizable(), f"the check accepts {len(workload.history)} operations on both sides of a partition")
