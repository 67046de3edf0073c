"""Users and roles for the auth tests."""

from harness.rpc import Rpc

FAST = ["--bcrypt-cost=4"]
DENIED = "PERMISSION_DENIED etcdserver: permission denied"
NO_USER = "INVALID_ARGUMENT etcdserver: user name is empty"
BAD_TOKEN = "UNAUTHENTICATED etcdserver: invalid auth token"
BAD_LOGIN = "INVALID_ARGUMENT etcdserver: authentication failed, invalid user ID or password"


def password(name):
    return f"secret-of-{name}"


def prefix(name):
    return {"key": f"{name}/".encode(), "range_end": f"{name}0".encode()}


def login(node, name, files=None):
    rpc = Rpc(node.client, files=files)
    rpc.metadata = [("token", rpc.Authenticate(name=name, password=password(name)).token)]
    return rpc


def enable(node, files=None):
    rpc = Rpc(node.client, files=files)
    rpc.UserAdd(name="root", password=password("root"))
    rpc.UserGrantRole(user="root", role="root")
    rpc.AuthEnable()
    return login(node, "root", files)


def add_user(root, name, access="READWRITE"):
    """With a role of the same name, for the keys below the name."""
    root.UserAdd(name=name, password=password(name))
    root.RoleAdd(name=name)
    root.RoleGrantPermission(name=name, perm={"permType": access, **prefix(name)})
    root.UserGrantRole(user=name, role=name)
