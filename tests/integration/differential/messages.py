"""etcd's messages, as Debian's python3-etcd3 describes them, with the fields that it does not have yet.

What a server sends beyond these fields is kept by protobuf as unknown, and two messages with different unknown fields are not equal:
nothing that was sent escapes the comparison.
"""

from etcd3.etcdrpc import auth_pb2, kv_pb2, rpc_pb2
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

_FIELD = descriptor_pb2.FieldDescriptorProto

# Message: (field, number, type). All are of etcd 3.4, except leader_id, which is of 3.8.
_NEWER_FIELDS = {
    "ResponseHeader": (("leader_id", 5, _FIELD.TYPE_UINT64),),
    "WatchCreateRequest": (("watch_id", 7, _FIELD.TYPE_INT64), ("fragment", 8, _FIELD.TYPE_BOOL)),
    "WatchResponse": (("fragment", 7, _FIELD.TYPE_BOOL),),
}


def _complete(file):
    for message in file.message_type:
        for name, number, kind in _NEWER_FIELDS.get(message.name, ()):
            message.field.add(name=name, number=number, type=kind, label=_FIELD.LABEL_OPTIONAL)
        if message.name == "WatchRequest":
            message.field.add(name="progress_request", number=3, type=_FIELD.TYPE_MESSAGE, label=_FIELD.LABEL_OPTIONAL,
                              type_name=".etcdserverpb.WatchProgressRequest", oneof_index=0)
    if file.package == "etcdserverpb":
        file.message_type.add(name="WatchProgressRequest")


def _load():
    pool = descriptor_pool.DescriptorPool()
    for module in (kv_pb2, auth_pb2, rpc_pb2):
        file = descriptor_pb2.FileDescriptorProto()
        module.DESCRIPTOR.CopyToProto(file)
        _complete(file)
        pool.AddSerializedFile(file.SerializeToString())
    factory = message_factory.MessageFactory(pool)
    return lambda name: factory.GetPrototype(pool.FindMessageTypeByName(name))


_message = _load()

# Method: (path, class of the request, class of the response).
METHODS = {
    method: (f"/etcdserverpb.{service}/{method}", _message(f"etcdserverpb.{request}"), _message(f"etcdserverpb.{response}"))
    for service, method, request, response in (
        ("KV", "Range", "RangeRequest", "RangeResponse"),
        ("KV", "Put", "PutRequest", "PutResponse"),
        ("KV", "DeleteRange", "DeleteRangeRequest", "DeleteRangeResponse"),
        ("KV", "Txn", "TxnRequest", "TxnResponse"),
        ("KV", "Compact", "CompactionRequest", "CompactionResponse"),
        ("Lease", "LeaseGrant", "LeaseGrantRequest", "LeaseGrantResponse"),
        ("Lease", "LeaseRevoke", "LeaseRevokeRequest", "LeaseRevokeResponse"),
        ("Lease", "LeaseKeepAlive", "LeaseKeepAliveRequest", "LeaseKeepAliveResponse"),
        ("Lease", "LeaseTimeToLive", "LeaseTimeToLiveRequest", "LeaseTimeToLiveResponse"),
        ("Lease", "LeaseLeases", "LeaseLeasesRequest", "LeaseLeasesResponse"),
        ("Watch", "Watch", "WatchRequest", "WatchResponse"),
        ("Maintenance", "Status", "StatusRequest", "StatusResponse"),
        ("Maintenance", "Alarm", "AlarmRequest", "AlarmResponse"),
        ("Maintenance", "HashKV", "HashKVRequest", "HashKVResponse"),
        ("Cluster", "MemberList", "MemberListRequest", "MemberListResponse"),
        *(("Auth", method.name, method.input_type.name, method.output_type.name)
          for method in rpc_pb2.DESCRIPTOR.services_by_name["Auth"].methods),
    )
}


def request_class(method):
    return METHODS[method][1]


def response_class(method):
    return METHODS[method][2]


WatchCreateRequest = _message("etcdserverpb.WatchCreateRequest")
Event = _message("mvccpb.Event")
PUT, DELETE = 0, 1
NOPUT, NODELETE = 0, 1
