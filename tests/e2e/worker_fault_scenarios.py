"""One run for every fault of worker_faults.py; `./dev torture` makes more."""

import random

import worker_faults


def _scenario(fault):
    def scenario(lab):
        return worker_faults.run(lab, fault, random.SystemRandom().randrange(1 << 30))

    scenario.__doc__ = f"{fault} at each node in turn: workers with Sentinel and cluster clients go on, and no job is lost"
    scenario.__module__ = __name__
    return scenario


for _fault, _happen in worker_faults.FAULTS.items():
    globals()[f"scenario_{_happen.__name__}"] = _scenario(_fault)
