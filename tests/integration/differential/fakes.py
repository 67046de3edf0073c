"""Servers that are none, for the tests of the tester: they fill every field of every answer, and can be made to say one thing wrong."""

from differential.messages import DELETE, PUT, Event, response_class
from differential.transport import Answer

# Of TTLs, and of revisions that are no one's.
FILLED_NUMBER = 600
MAX_DEPTH = 3  # Of transactions in the answers to transactions.


def fill(message, depth=0):
    """Sets every field, repeated ones twice. Of a oneof, each repetition of the message has another member."""
    for field in message.DESCRIPTOR.fields:
        if field.containing_oneof is None:
            _fill_field(message, field, depth)
    for oneof in message.DESCRIPTOR.oneofs:
        _fill_field(message, oneof.fields[depth % len(oneof.fields)], depth)
    return message


def _fill_field(message, field, depth):
    repeated = field.label == field.LABEL_REPEATED
    if field.message_type is not None:
        if repeated:
            # A ResponseOp of each kind, as long as they do not nest too deeply.
            for i in range(4 if field.message_type.oneofs and depth < MAX_DEPTH else 2 if depth < MAX_DEPTH else 0):
                fill(getattr(message, field.name).add(), i if field.message_type.oneofs else depth + 1)
        else:
            fill(getattr(message, field.name), depth + 1)
        return
    value = {field.CPPTYPE_STRING: b"filled" if field.type == field.TYPE_BYTES else "filled", field.CPPTYPE_BOOL: True,
             field.CPPTYPE_ENUM: 1}.get(field.cpp_type, FILLED_NUMBER)
    if repeated:
        getattr(message, field.name).extend([value, value])
    else:
        setattr(message, field.name, value)


class FakeServer:
    """A transport. Puts make revisions, and events on its watches; leases are granted; the rest is filled."""

    def __init__(self, member, version="3.4.23"):
        self._member = member  # Also where the lease ids that it chooses begin.
        self._version = version
        self._revision = 1
        self._events = []
        self._leases = []
        self._streams = []

    def call(self, method, request):
        if method == "Status":
            return Answer([response_class(method)(version=self._version)])
        if method in ("Put", "Range", "DeleteRange") and not request.key:
            return Answer([], "INVALID_ARGUMENT", "etcdserver: key is not provided")
        message = fill(response_class(method)())
        if method == "Put":
            self._put(request)
        elif method == "LeaseGrant":
            message.ID = request.ID or self._member * 1_000_000 + len(self._leases)
            self._leases.append(message.ID)
        elif method == "LeaseTimeToLive":
            message.ID = request.ID
        elif method == "LeaseLeases":
            del message.leases[:]
            for lease in self._leases:
                message.leases.add(ID=lease)
        return Answer([self._with_header(message)])

    def keep_alive(self, requests):
        return Answer([self._with_header(response_class("LeaseKeepAlive")(ID=request.ID, TTL=FILLED_NUMBER)) for request in requests])

    def watch(self, receive, ended):
        self._streams.append(FakeWatchStream(self, receive, ended))
        return self._streams[-1]

    def response(self, **fields):
        return self._with_header(response_class("Watch")(**fields))

    def events_from(self, revision):
        return [event for event in self._events if event.kv.mod_revision >= revision]

    @property
    def revision(self):
        return self._revision

    def _with_header(self, message):
        message.header.cluster_id = message.header.member_id = message.header.raft_term = self._member
        message.header.leader_id = self._member
        message.header.revision = self._revision
        return message

    def _put(self, request):
        self._revision += 1
        event = fill(Event())
        event.type = DELETE if request.value == b"delete" else PUT
        event.kv.key, event.kv.lease, event.kv.mod_revision = request.key, request.lease, self._revision
        self._events.append(event)
        for stream in self._streams:
            stream.tell(event)


class FakeWatchStream:
    """At most one change of what it sends can be planned, by wrapping `receive`."""

    def __init__(self, server, receive, ended):
        self._server = server
        self.receive = receive
        self.ended = ended
        self._watches = {}
        self._next = 0

    def close(self):
        self._watches = {}

    def send(self, request):
        if request.HasField("create_request"):
            create = request.create_request
            self._watches[self._next] = create
            self.receive(self._server.response(watch_id=self._next, created=True))
            if create.start_revision:
                for event in self._server.events_from(create.start_revision):
                    self._tell(self._next, event)
            self._next += 1
        elif request.HasField("cancel_request"):
            if self._watches.pop(request.cancel_request.watch_id, None) is not None:
                self.receive(self._server.response(watch_id=request.cancel_request.watch_id, canceled=True))
        else:
            self.receive(self._server.response(watch_id=-1))

    def tell(self, event):
        for watch_id in list(self._watches):
            self._tell(watch_id, event)

    def _tell(self, watch_id, event):
        create = self._watches[watch_id]
        if create.range_end == b"\0" or create.key == event.kv.key:
            self.receive(self._server.response(watch_id=watch_id, events=[event]))


class Liar:
    """A transport that passes on what another one says, but for one thing.

    `change_answer(method, answer)` and `change_response(response)` return what is said instead: an answer, and a list of responses.
    """

    def __init__(self, inner, change_answer=None, change_response=None):
        self._inner = inner
        self._change_answer = change_answer or (lambda method, answer: answer)
        self._change_response = change_response or (lambda response: [response])

    def call(self, method, request):
        return self._change_answer(method, self._inner.call(method, request))

    def keep_alive(self, requests):
        return self._change_answer("LeaseKeepAlive", self._inner.keep_alive(requests))

    def watch(self, receive, ended):
        def pass_on(response):
            for changed in self._change_response(response):
                receive(changed)

        return self._inner.watch(pass_on, ended)


def leaves(message, path=()):
    """Where every field is that is set and holds no message: (name or (name, index), ...)."""
    for field, value in message.ListFields():
        parts = [((field.name, i), part) for i, part in enumerate(value)] if field.label == field.LABEL_REPEATED else [(field.name, value)]
        for step, part in parts:
            if field.message_type is not None:
                yield from leaves(part, (*path, step))
            else:
                yield (*path, step)


def change_leaf(message, path):
    """Gives the field at the path another value."""
    *steps, last = path
    for step in steps:
        message = getattr(message, step[0])[step[1]] if isinstance(step, tuple) else getattr(message, step)
    name = last[0] if isinstance(last, tuple) else last
    old = getattr(message, name)[last[1]] if isinstance(last, tuple) else getattr(message, name)
    if isinstance(old, bool):
        new = not old
    elif isinstance(old, int):
        new = 0 if message.DESCRIPTOR.fields_by_name[name].enum_type else old + 7
    else:
        new = old + old
    if isinstance(last, tuple):
        getattr(message, name)[last[1]] = new
    else:
        setattr(message, name, new)
