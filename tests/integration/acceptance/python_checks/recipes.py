"""etcd's lock and election services (v3lockpb, v3electionpb), of which python3-etcd3 has no stubs: their messages, written down here
once more and not taken from the server's tree, so that a slip there shows."""

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

_TYPES = {
    "bytes": descriptor_pb2.FieldDescriptorProto.TYPE_BYTES,
    "int64": descriptor_pb2.FieldDescriptorProto.TYPE_INT64,
    "uint64": descriptor_pb2.FieldDescriptorProto.TYPE_UINT64,
}

# name: ((number, name, type), ...)
_MESSAGES = {
    "ResponseHeader": ((1, "cluster_id", "uint64"), (2, "member_id", "uint64"), (3, "revision", "int64"), (4, "raft_term", "uint64")),
    "KeyValue": ((1, "key", "bytes"), (2, "create_revision", "int64"), (3, "mod_revision", "int64"), (4, "version", "int64"),
                 (5, "value", "bytes"), (6, "lease", "int64")),
    "LockRequest": ((1, "name", "bytes"), (2, "lease", "int64")),
    "LockResponse": ((1, "header", "ResponseHeader"), (2, "key", "bytes")),
    "UnlockRequest": ((1, "key", "bytes"),),
    "UnlockResponse": ((1, "header", "ResponseHeader"),),
    "LeaderKey": ((1, "name", "bytes"), (2, "key", "bytes"), (3, "rev", "int64"), (4, "lease", "int64")),
    "CampaignRequest": ((1, "name", "bytes"), (2, "lease", "int64"), (3, "value", "bytes")),
    "CampaignResponse": ((1, "header", "ResponseHeader"), (2, "leader", "LeaderKey")),
    "LeaderRequest": ((1, "name", "bytes"),),
    "LeaderResponse": ((1, "header", "ResponseHeader"), (2, "kv", "KeyValue")),
    "ResignRequest": ((1, "leader", "LeaderKey"),),
    "ResignResponse": ((1, "header", "ResponseHeader"),),
    "ProclaimRequest": ((1, "leader", "LeaderKey"), (2, "value", "bytes")),
    "ProclaimResponse": ((1, "header", "ResponseHeader"),),
}


def _classes():
    package = "acceptance"  # The wire does not know names.
    file = descriptor_pb2.FileDescriptorProto(name="acceptance_recipes.proto", package=package, syntax="proto3")
    for name, fields in _MESSAGES.items():
        message = file.message_type.add(name=name)
        for number, field, kind in fields:
            added = message.field.add(name=field, number=number, label=descriptor_pb2.FieldDescriptorProto.LABEL_OPTIONAL)
            if kind in _TYPES:
                added.type = _TYPES[kind]
            else:
                added.type = descriptor_pb2.FieldDescriptorProto.TYPE_MESSAGE
                added.type_name = f".{package}.{kind}"
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    factory = message_factory.MessageFactory(pool)
    return {name: factory.GetPrototype(pool.FindMessageTypeByName(f"{package}.{name}")) for name in _MESSAGES}


_CLASSES = _classes()


class Recipes:
    """The two services at one node. Every call has a deadline; `future` ones can be cancelled."""

    SECONDS = 10

    def __init__(self, channel, metadata):
        self._channel = channel
        self._metadata = metadata

    def _start(self, service, method, seconds=SECONDS, **request):
        call = self._channel.unary_unary(f"/v3{service.lower()}pb.{service}/{method}",
                                         response_deserializer=_CLASSES[f"{method}Response"].FromString)
        return call.future(_CLASSES[f"{method}Request"](**request).SerializeToString(), timeout=seconds, metadata=self._metadata)

    def lock(self, name, lease):
        return self.lock_future(name, lease).result()

    def lock_future(self, name, lease, seconds=SECONDS):
        return self._start("Lock", "Lock", seconds, name=name, lease=lease)

    def unlock(self, key):
        return self._start("Lock", "Unlock", key=key).result()

    def campaign(self, name, lease, value):
        return self.campaign_future(name, lease, value).result()

    def campaign_future(self, name, lease, value, seconds=SECONDS):
        return self._start("Election", "Campaign", seconds, name=name, lease=lease, value=value)

    def leader(self, name):
        return self._start("Election", "Leader", name=name).result()

    def proclaim(self, leader, value):
        return self._start("Election", "Proclaim", leader=leader, value=value).result()

    def resign(self, leader):
        return self._start("Election", "Resign", leader=leader).result()

    def observe(self, name):
        """A stream of LeaderResponse, to be iterated, and cancelled."""
        call = self._channel.unary_stream("/v3electionpb.Election/Observe", request_serializer=lambda request: request.SerializeToString(),
                                          response_deserializer=_CLASSES["LeaderResponse"].FromString)
        return call(_CLASSES["LeaderRequest"](name=name), timeout=2 * self.SECONDS, metadata=self._metadata)
