"""Locks and counters of applications, which take Lua scripts: exact on one node, and not across a cut."""

import time

from harness import Skip, check, check_equal, cut_off, eventually, need_redis_py
from lua_application_scenarios import in_threads
from redis_py_scenarios import client_of
from semantics_scenarios import converge


def error_of(call):
    """The name of the error, or what the call returned."""
    try:
        return call()
    except need_redis_py().RedisError as error:
        return type(error).__name__


def scenario_redis_py_lock(lab):
    """redis-py's Lock: four threads exclude each other, and a lock that was lost cannot be released"""
    a, b = lab.cluster("a", "b")
    on_a, on_b = client_of(a), client_of(b)
    on_a.set("sum", 0)

    def add(_):
        r = client_of(a)
        for _ in range(15):
            with r.lock("lock of sum", timeout=20, sleep=0.002):
                r.set("sum", int(r.get("sum")) + 1)

    in_threads(4, add)
    check_equal([on_a.get("sum"), on_a.exists("lock of sum")], ["60", 0], "the sum, and its lock")

    lock = on_a.lock("door", timeout=30)
    check(lock.acquire(blocking=False), "the lock is free")
    check(lock.extend(30) and 50 < on_a.ttl("door") <= 60, f"extended to {on_a.ttl('door')} s")
    check(lock.extend(20, replace_ttl=True) and 10 < on_a.ttl("door") <= 20, f"replaced by {on_a.ttl('door')} s")
    check(lock.reacquire() and 20 < on_a.ttl("door") <= 30, f"reacquired for {on_a.ttl('door')} s")
    converge(a, b)
    other = on_b.lock("door", timeout=30)
    check_equal([other.acquire(blocking=False), other.locked(), lock.owned()], [False, True, True], "a try at b")
    lock.release()
    converge(a, b)
    check_equal([other.acquire(blocking=False), error_of(lock.release)], [True, "LockError"], "after the release")
    other.release()
    converge(a, b)

    brief = on_a.lock("door", timeout=0.05)
    check(brief.acquire(), "a brief lock")
    eventually(lambda: not brief.locked(), "the lock expires")
    check(lock.acquire(blocking=False), "the next one has it")
    check_equal([error_of(lambda: brief.extend(1)), error_of(brief.release)], ["LockNotOwnedError"] * 2, "a lock that is lost")
    check(lock.owned(), "the other client still has the lock")
    lock.release()


def scenario_locks_do_not_hold_across_a_cut(lab):
    """both sides of a cut take the same lock; afterwards it belongs to the later one, and the other is told"""
    a, b = lab.cluster("a", "b")
    locks = [client_of(node).lock("door", timeout=60) for node in (a, b)]
    with cut_off(a):
        check(locks[0].acquire(blocking=False), "a takes the lock")
        time.sleep(0.01)  # so that the lock of b is the later one by any clock
        check(locks[1].acquire(blocking=False), "b takes it, too")
        check_equal([lock.redis.incr("id") for lock in locks], [1, 1], "a number that is not unique")
    converge(a, b)
    check_equal([lock.owned() for lock in locks], [False, True], "owners afterwards")
    check_equal(error_of(locks[0].release), "LockNotOwnedError", "the release at a")
    check_equal(error_of(locks[1].release), None, "the release at b")
    converge(a, b)
    check_equal([lock.locked() for lock in locks], [False, False], "the lock in the end")


def django_cache(node):
    """A cache of Django with the backend of django-redis."""
    need_redis_py()
    try:
        from django.conf import settings

        if not settings.configured:
            settings.configure()
        from django_redis.cache import RedisCache
    except ImportError:
        raise Skip("django-redis is not installed (Debian package python3-django-redis)") from None
    return RedisCache(f"redis://{node.doors['resp']}/1", {"KEY_PREFIX": "shop", "TIMEOUT": 600})


def scenario_django_cache(lab):
    """django-redis: cache.incr and cache.lock of six threads lose nothing, and the other node has the same cache"""
    a, b = lab.cluster("a", "b")
    cache = django_cache(a)
    start = time.monotonic()
    cache.set_many({"visits": 0, "free": 100, "sales": []})

    def buy(number):
        mine = django_cache(a)
        for i in range(10):
            mine.incr("visits", 2)
            with mine.lock("stock", timeout=20, sleep=0.002):  # the list is pickled: only the lock keeps it whole
                mine.set_many({"free": mine.get("free") - 1, "sales": mine.get("sales") + [(number, i)]})

    in_threads(6, buy)
    left = cache.ttl("visits")
    check(599 - (time.monotonic() - start) <= left <= 600, f"INCR kept {left} s")
    converge(a, b)
    for each in (cache, django_cache(b)):
        found = each.get_many(["visits", "free"])
        check_equal(found, {"visits": 120, "free": 40}, "numbers in the cache")
        check_equal(sorted(each.get("sales")), [(number, i) for number in range(6) for i in range(10)], "the list of sales")
    try:
        cache.incr("nothing")
        check(False, "incr of a key that is not there")
    except ValueError:
        check_equal(cache.get("nothing"), None, "a key that incr refused")
    check_equal([cache.delete_pattern("*"), cache.keys("*")], [3, []], "keys that a pattern deletes")
