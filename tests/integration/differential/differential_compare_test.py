"""That the comparison can fail: whatever one of two servers says differently is reported. No server is needed."""
# ctest: TIER ci SECONDS 10

import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

# pylint: disable=wrong-import-position
from harness import suite
from differential.fakes import FILLED_NUMBER, FakeServer, Liar, change_leaf, leaves
from differential.ledger import Difference
from differential.messages import DELETE, Event, request_class, response_class
from differential.operations import Lease, Operation
from differential.runner import Runner
from differential.side import Side
from differential.transport import Answer

# Everything that can be done, once.
STEPS = [
    ("put", "Put", {"key": b"a", "prev_kv": True}, {}),
    ("lease grant", "LeaseGrant", {"TTL": 600}, {"slot": 1}),
    ("put", "Put", {"key": b"a", "value": b"1", "lease": Lease(1)}, {}),
    ("watch create", "watch create", {"key": b"a"}, {"slot": 2, "stream": 1}),
    ("put", "Put", {"key": b"a", "value": b"2", "lease": Lease(1)}, {}),
    ("put", "Put", {"key": b"b", "value": b"3"}, {}),
    ("put", "Put", {"key": b"a", "value": b"delete"}, {}),
    ("range", "Range", {"key": b"a"}, {}),
    ("range", "Range", {"key": b""}, {}),
    ("delete", "DeleteRange", {"key": b"a", "prev_kv": True}, {}),
    ("txn", "Txn", {}, {}),
    ("watch progress", "watch progress", None, {"stream": 1}),
    ("compact", "Compact", {"revision": 2}, {}),
    ("lease keepalive", "LeaseKeepAlive", [{"ID": Lease(1)}], {}),
    ("lease timetolive", "LeaseTimeToLive", {"ID": Lease(1), "keys": True}, {}),
    ("lease leases", "LeaseLeases", {}, {}),
    ("lease grant short", "grant and revoke", {"TTL": 0}, {}),
    ("lease revoke", "LeaseRevoke", {"ID": Lease(1)}, {}),
    ("watch cancel", "watch cancel", None, {"slot": 2, "stream": 1}),
    ("watch reopen", "watch reopen", None, {"stream": 2}),
    ("put", "Put", {"key": b"z"}, {}),
]
OPERATIONS = [Operation(i, kind, method, request, **more) for i, (kind, method, request, more) in enumerate(STEPS)]
BY_NATURE = {"cluster_id", "member_id", "raft_term", "leader_id"}


class Once:
    """Changes the first thing that it finds; `done` says whether there was one."""

    def __init__(self, wanted, change):
        self._wanted = wanted
        self._change = change
        self.done = False

    def answer(self, method, answer):
        if not self.done and self._wanted(method, answer):
            self.done = True
            return self._change(answer)
        return answer

    def response(self, response):
        if not self.done and self._wanted(response):
            self.done = True
            return self._change(response)
        return [response]


def run(other, operations=tuple(OPERATIONS), reference=None):
    """The first difference between a fake server and another one, or None."""
    sides = [Side("reference", reference or FakeServer(11)), Side("other", other)]
    for side in sides:
        side.identify()
    with Runner(*sides, wait_seconds=0.05) as runner:
        try:
            runner.start()
            for operation in operations:
                runner.perform(operation)
            runner.finish()
        except Difference as difference:
            return difference
    return None


class AnswersTest(unittest.TestCase):
    def differs(self, wanted, change):
        once = Once(wanted, change)
        difference = run(Liar(FakeServer(22), change_answer=once.answer))
        self.assertTrue(once.done, "nothing was changed")
        return difference

    def test_two_servers_that_differ_by_nature_only_are_equal(self):
        self.assertIsNone(run(FakeServer(22)))

    def test_every_field_of_every_answer_is_compared(self):
        compared = 0
        for method in sorted({method for _, method, *_ in STEPS if method[0].isupper()}):
            for path in self.fields_of(method):
                def change(answer, path=path):
                    change_leaf(answer.message, path)
                    return answer

                difference = self.differs(lambda m, a, method=method: m == method and a.messages, change)
                name = path[-1][0] if isinstance(path[-1], tuple) else path[-1]
                with self.subTest(method=method, path=path):
                    if name in BY_NATURE:
                        self.assertIsNone(difference)
                    else:
                        self.assertIsNotNone(difference)
                        compared += 1
        self.assertGreater(compared, 75)

    def fields_of(self, method):
        """Of the first answer that is compared."""
        seen = []

        def look(called, answer):
            if called == method and answer.messages and not seen:
                seen.extend(leaves(answer.message))
            return False

        run(Liar(FakeServer(22), change_answer=Once(look, None).answer))
        self.assertTrue(seen)
        return seen

    def test_that_a_header_is_filled_or_not_is_compared(self):
        def forget(answer):
            answer.message.header.cluster_id = 0
            return answer

        self.assertIsNotNone(self.differs(lambda method, _: method == "Put", forget))

    def test_that_a_message_is_there_is_compared(self):
        def forget(answer):
            answer.message.ClearField("prev_kv")
            return answer

        self.assertIsNotNone(self.differs(lambda method, _: method == "Put", forget))

    def test_a_field_that_no_one_knows_is_compared(self):
        def more(answer):
            return Answer([type(answer.message).FromString(answer.message.SerializeToString() + b"\xf8\x07\x01")])

        self.assertIsNotNone(self.differs(lambda method, _: method == "Range", more))

    def test_an_error_instead_of_an_answer_is_reported(self):
        difference = self.differs(lambda method, answer: method == "DeleteRange" and answer.ok, lambda _: Answer([], "UNAVAILABLE", "gone"))
        self.assertEqual(difference.operation.kind, "delete")
        self.assertIn("UNAVAILABLE: gone", str(difference))

    def test_another_code_and_another_text_are_reported(self):
        for change in (lambda a: Answer([], "NOT_FOUND", a.text), lambda a: Answer([], a.code, a.text + ".")):
            self.assertIsNotNone(self.differs(lambda _, answer: not answer.ok, change))

    def test_a_keepalive_stream_that_ends_early_or_badly_is_reported(self):
        for change in (lambda a: Answer([]), lambda a: Answer(a.messages, "UNAVAILABLE", "no leader")):
            self.assertIsNotNone(self.differs(lambda method, _: method == "LeaseKeepAlive", change))

    def test_what_is_left_of_a_lease_may_be_off_by_a_second(self):
        for seconds, equal in ((1, True), (-1, True), (3, False), (-3, False)):
            def change(answer, seconds=seconds):
                answer.message.TTL = FILLED_NUMBER + seconds
                return answer

            with self.subTest(seconds=seconds):
                difference = self.differs(lambda method, _: method == "LeaseTimeToLive", change)
                self.assertEqual(difference is None, equal)

    def test_a_lease_that_is_missing_in_the_list_is_reported(self):
        def change(answer):
            del answer.message.leases[0]
            return answer

        self.assertIsNotNone(self.differs(lambda method, _: method == "LeaseLeases", change))

    def test_leases_that_are_not_in_order_of_expiry_are_reported(self):
        grants = [Operation(i, "lease grant", "LeaseGrant", {"ID": i + 1}, slot=i) for i in range(2)]
        leases = Operation(2, "lease leases", "LeaseLeases", {})

        def later(method, answer):
            if method == "LeaseGrant" and answer.message.ID == 1:
                answer.message.TTL = FILLED_NUMBER + 100
            return answer

        def in_order(method, answer):
            if method == "LeaseLeases":
                ids = [lease.ID for lease in answer.message.leases]
                for lease, ID in zip(answer.message.leases, reversed(ids)):
                    lease.ID = ID
            return later(method, answer)

        reference = Liar(FakeServer(11), change_answer=in_order)
        self.assertIsNone(run(Liar(FakeServer(22), change_answer=in_order), [*grants, leases], reference))
        self.assertIn("order of expiry", str(run(Liar(FakeServer(22), change_answer=later), [*grants, leases], reference)))


class TwoAtOnce(Liar):
    """Sends the events of a stream with those that follow."""

    def watch(self, receive, ended):
        held = []

        def pass_on(response):
            if not response.events:
                receive(response)
            elif held:
                merged = type(response)(header=response.header, watch_id=response.watch_id, events=held.pop().events)
                merged.events.extend(response.events)
                receive(merged)
            else:
                held.append(response)

        return super().watch(pass_on, ended)


class WatchesTest(unittest.TestCase):
    def differs(self, wanted, change):
        once = Once(wanted, change)
        difference = run(Liar(FakeServer(22), change_response=once.response))
        self.assertTrue(once.done, "nothing was changed")
        self.assertIsNotNone(difference)
        return difference

    def test_every_field_of_an_event_is_compared(self):
        event = FakeServer(22)
        event.call("Put", request_class("Put")(key=b"a", lease=1))
        paths = list(leaves(event.events_from(0)[0]))
        self.assertGreater(len(paths), 10)
        for path in paths:
            def change(response, path=path):
                response = type(response).FromString(response.SerializeToString())
                change_leaf(response.events[0], path)
                return [response]

            with self.subTest(path=path):
                self.differs(lambda response: len(response.events) and response.events[0].type == DELETE, change)

    def test_a_dropped_event_is_reported(self):
        for number in range(5):
            seen = []
            with self.subTest(number=number):
                self.differs(lambda response: len(response.events) and (seen.append(0) or len(seen) == number + 1), lambda _: [])

    def test_a_repeated_event_and_a_split_revision_are_reported(self):
        for change in (lambda response: [response, response], self.split):
            difference = self.differs(lambda response: len(response.events), change)
            self.assertIn("broke a rule", str(difference))

    @staticmethod
    def split(response):
        first, second = (type(response).FromString(response.SerializeToString()) for _ in range(2))
        second.events[0].kv.key += b"2"
        return [first, second]

    def test_events_that_change_places_are_reported(self):
        held = []

        def swap(response):
            held.append(response)
            return []

        once = Once(lambda response: len(response.events) and response.watch_id == 0, swap)

        def change(response):
            sent = once.response(response)
            return [*sent, *[held.pop()]] if held and sent and response.watch_id == 0 else sent

        self.assertIsNotNone(run(Liar(FakeServer(22), change_response=change)))

    def test_revisions_that_come_in_one_response_are_no_difference(self):
        puts = [Operation(i, "put", "Put", {"key": b"a", "value": b"%d" % i}) for i in range(4)]
        self.assertIsNone(run(TwoAtOnce(FakeServer(22)), puts))

    def test_a_header_older_than_an_event_is_reported(self):
        def change(response):
            response.header.revision -= 1
            return [response]

        self.assertIn("header", str(self.differs(lambda response: len(response.events), change)))

    def test_a_fragment_is_reported(self):
        def change(response):
            response.fragment = True
            return [response]

        self.differs(lambda response: len(response.events), change)

    def test_a_creation_that_does_not_come_or_differs_is_reported(self):
        self.differs(lambda response: response.created, lambda _: [])
        for name in ("revision", "watch_id", "canceled", "cancel_reason", "compact_revision"):
            def change(response, name=name):
                if name == "revision":
                    response.header.revision += 1
                else:
                    setattr(response, name, {"canceled": True, "cancel_reason": "why"}.get(name, 5))
                return [response]

            with self.subTest(name=name):
                self.differs(lambda response: response.created, change)

    def test_a_cancellation_that_does_not_come_or_differs_is_reported(self):
        self.differs(lambda response: response.canceled, lambda _: [])
        for name in ("revision", "watch_id", "cancel_reason", "compact_revision"):
            def change(response, name=name):
                if name == "revision":
                    response.header.revision += 1
                else:
                    setattr(response, name, {"cancel_reason": "why"}.get(name, 5))
                return [response]

            with self.subTest(name=name):
                self.differs(lambda response: response.canceled, change)

    def test_a_cancellation_that_nobody_asked_for_is_reported(self):
        def cancel(response):
            return [response, response_class("Watch")(header=response.header, watch_id=response.watch_id, canceled=True)]

        self.differs(lambda response: len(response.events), cancel)

    def test_an_event_after_the_cancellation_is_reported(self):
        def late(response):
            event = Event()
            event.kv.mod_revision = response.header.revision
            return [response, response_class("Watch")(header=response.header, watch_id=response.watch_id, events=[event])]

        self.differs(lambda response: response.canceled, late)

    def test_progress_that_does_not_come_or_is_old_is_reported(self):
        def progress(response):
            return response.watch_id == -1

        def old(response):
            response.header.revision -= 1
            return [response]

        def silent(response):
            return [] if progress(response) else [response]

        self.assertIsNotNone(run(Liar(FakeServer(22), change_response=silent)))
        self.differs(progress, old)

    def test_what_belongs_to_no_watch_is_reported(self):
        self.differs(lambda response: len(response.events), lambda response: [
            response, response_class("Watch")(header=response.header, watch_id=77, canceled=True)])


if __name__ == "__main__":
    suite.main()
