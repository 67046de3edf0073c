"""The parts that are not the comparison: what is excused, the search for a shorter sequence, the generator. No server is needed."""
# ctest: TIER ci SECONDS 10

import contextlib
import pathlib
import sys
import unittest
import unittest.mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

# pylint: disable=wrong-import-position
from harness import suite
from differential.deliberate import Case, explain
from differential.fakes import FakeServer
from differential.generator import MAX_MESSAGE_BYTES, Generator
from differential.messages import DELETE, Event, WatchCreateRequest, request_class, response_class
from differential.runner import Runner
from differential.session import Session
from differential.shortest import shortest
from differential.side import Side
from differential.transport import Answer
from differential.watches import Watch


class DeliberateTest(unittest.TestCase):
    """What is meant is not more than that."""

    def test_an_unknown_sort_order_excuses_its_refusal_only(self):
        other = Answer([], "INVALID_ARGUMENT", "etcdserver: invalid sort option")
        reference = Answer([response_class("Range")()])
        self.assertIsNotNone(explain(Case("range", request_class("Range")(sort_order=3), reference, other)))
        self.assertIsNone(explain(Case("range", request_class("Range")(sort_order=2), reference, other)))
        self.assertIsNone(explain(Case("range", request_class("Range")(sort_order=3), reference, Answer([], other.code, "invalid"))))
        self.assertIsNone(explain(Case("range", request_class("Range")(sort_order=3), other, reference)))

    def test_of_two_mistakes_of_a_transaction_only_the_reference_may_prefer_the_put(self):
        put, range_ = Answer([], "NOT_FOUND", "etcdserver: requested lease not found"), Answer([], "OUT_OF_RANGE", "...")
        self.assertIsNotNone(explain(Case("txn", None, put, range_)))
        self.assertIsNone(explain(Case("txn", None, range_, put)))
        self.assertIsNone(explain(Case("put", None, put, range_)))

    def test_only_deletes_at_the_compacted_revision_may_differ_and_no_previous_values(self):
        def event(revision, **fields):
            return Event(kv={"key": b"a", "mod_revision": revision}, **fields)

        request = WatchCreateRequest(key=b"a", start_revision=5)
        at, behind = Watch(request, compacted=5), Watch(request, compacted=4)
        deletes = [event(5, type=DELETE), event(6)]
        self.assertIsNotNone(explain(Case("watch events", request, deletes[1:], deletes, at)))
        self.assertIsNone(explain(Case("watch events", request, deletes[1:], deletes, behind)))
        self.assertIsNone(explain(Case("watch events", request, deletes[:1], deletes, at)))
        previous = {"prev_kv": {"key": b"a", "mod_revision": 3}}
        self.assertIsNone(explain(Case("watch events", request, [event(5)], [event(5, **previous)], at)))
        self.assertIsNone(explain(Case("watch events", request, [event(5, **previous)], [event(5)], at)))


class SideTest(unittest.TestCase):
    def test_a_lease_may_live_longer_by_the_time_in_which_its_server_stood_still_since(self):
        lease = response_class("LeaseGrant")(ID=7, TTL=1000)

        class Transport:
            call = staticmethod(lambda method, request: Answer([lease]))

        side = Side("a server", Transport())
        # Four calls, by when each begins and ends, and one look at the clock when the lease is granted.
        with unittest.mock.patch("differential.side.time.monotonic", side_effect=(0, 9, 9, 9.25, 9.25, 10, 13, 13, 13.125)):
            side.call("Put", None)
            side.call("LeaseGrant", None)
            side.granted(0, lease, lease)
            side.call("Put", None)
            side.call("LeaseTimeToLive", None)
        self.assertEqual(side.ttl_tolerance(7), 0.25 + 3 + 0.125)


class SearchTest(unittest.TestCase):
    def test_what_is_needed_is_all_that_is_left(self):
        for needed in ({3, 57}, {0}, {99}, {0, 1, 2, 50, 99}):
            self.assertEqual(set(shortest(list(range(100)), needed.issubset)), needed)

    def test_it_stops_when_the_time_is_up(self):
        self.assertEqual(shortest([1, 2, 3], lambda _: True, lambda: True), [1, 2, 3])

    def test_a_session_reports_the_shortest_sequence_and_how_to_repeat_it(self):
        said = []
        arena = FakeArena()
        session = Session(arena, "run.py --fake", seed=5, operations=300, without=["lease"], say=said.append)
        self.assertFalse(session.run(search_seconds=30))
        text = "\n".join(said)
        self.assertRegex(text, r"\n1 of \d+ operations show it:")
        self.assertRegex(text, r"Once more: run.py --fake --seed 5 --operations \d+ --without lease --only \d+$")
        number = text.rsplit(" ", 1)[1]
        again = Session(FakeArena(), "run.py", seed=5, operations=300, without=["lease"], only={int(number)}, say=said.append)
        self.assertFalse(again.run())

    def test_a_session_without_a_difference_says_its_seed_and_totals(self):
        said = []
        session = Session(FakeArena(lies=False), "run.py", seed=5, operations=50, without=["lease", "watch", "compact"], say=said.append)
        self.assertTrue(session.run(search_seconds=30))
        self.assertRegex(said[0], "^seed 5: 50 operations in ")


class FakeArena:
    """The other one gives a wrong count for a certain key."""

    def __init__(self, lies=True):
        self._lies = lies

    @contextlib.contextmanager
    def runner(self, fresh=True, **_):
        del fresh
        other = FakeServer(22)
        if self._lies:
            call = other.call

            def lie(method, request):
                answer = call(method, request)
                if method == "Range" and request.key == b"b/1" and answer.ok:
                    answer.message.count += 1
                return answer

            other.call = lie
        sides = [Side("reference", FakeServer(11)), Side("other", other)]
        with Runner(*sides, wait_seconds=0.05) as runner:
            runner.start()
            yield runner


class GeneratorTest(unittest.TestCase):
    @staticmethod
    def some(seed, without=(), count=2000):
        operations = Generator(seed, without).operations()
        return [next(operations) for _ in range(count)]

    def test_a_seed_is_a_sequence(self):
        self.assertEqual(self.some(3), self.some(3))
        self.assertNotEqual(self.some(3), self.some(4))

    def test_a_group_can_be_left_out(self):
        operations = self.some(3, without=["lease", "watch"])
        self.assertEqual({operation.kind.split()[0] for operation in operations}, {"range", "put", "delete", "txn", "compact"})
        self.assertNotIn("Lease(", repr(operations))

    def test_puts_and_deletes_from_a_key_on_are_not_in_one_transaction(self):
        for operation in self.some(3, count=5000):
            if operation.kind == "txn":
                text = repr(operation.request)
                from_key = self.deletes_from_a_key_on(operation.request)
                self.assertFalse(from_key and "request_put" in text, text)

    def test_a_message_that_is_too_large_is_of_one_size_for_both(self):
        puts = [operation.request for operation in self.some(1739640978, count=20_000) if operation.kind == "put large"]
        self.assertEqual({put["lease"] for put in puts if put["value"].size > MAX_MESSAGE_BYTES}, {0})

    def deletes_from_a_key_on(self, value):
        if isinstance(value, list):
            return any(map(self.deletes_from_a_key_on, value))
        if not isinstance(value, dict):
            return False
        return value.get("request_delete_range", {}).get("range_end") == b"\0" or any(map(self.deletes_from_a_key_on, value.values()))


if __name__ == "__main__":
    suite.main()
