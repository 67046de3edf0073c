"""member add, promote, update and remove."""

import re

from bench import JoiningNode, wait_for
from checks import contains, equal, matches
from etcdctl_checks.client import MEMBER, check


@check("member add prints what the new member is to be started with, and lists it as unstarted", "members")
def _(t):
    node = JoiningNode(t.cluster, "n4")
    member, settings = t.add_member("n4", node.peer_url)
    equal((settings["ETCD_NAME"], settings["ETCD_INITIAL_ADVERTISE_PEER_URLS"], settings["ETCD_INITIAL_CLUSTER_STATE"]),
          ("n4", node.peer_url, "existing"))
    equal(sorted(settings["ETCD_INITIAL_CLUSTER"].split(",")),
          sorted([f"{n.name}={n.peer_url}" for n in t.cluster.nodes] + [f"n4={node.peer_url}"]))
    t.wait_for_member(f"{member}, unstarted, , {node.peer_url}, , {t.difference('an unstarted voter is listed as a learner')}")


@check("member add refuses a peer URL that another member has", "members")
def _(t):
    answer = t.change("add", "n4", f"--peer-urls={t.cluster.nodes[0].peer_url}")
    contains(answer.stderr, "Error: etcdserver: Peer URLs already exists")
    t.wait_for_no_other_members()


@check("member add --learner adds a learner; whether there may be a second one is a difference", "members")
def _(t):
    first, second = JoiningNode(t.cluster, "n4"), JoiningNode(t.cluster, "n5")
    member, _settings = t.add_member("n4", first.peer_url, "--learner")
    t.wait_for_member(f"{member}, unstarted, , {first.peer_url}, , true")
    if t.difference("several learners"):
        other, _settings = t.add_member("n5", second.peer_url, "--learner")
        t.wait_for_member(f"{other}, unstarted, , {second.peer_url}, , true")
    else:
        contains(t.change("add", "n5", "--learner", f"--peer-urls={second.peer_url}").stderr,
                 "Error: etcdserver: too many learner members in cluster\n")


@check("member promote refuses a learner that never started, and a member that votes already", "members")
def _(t):
    member, _settings = t.add_member("n4", JoiningNode(t.cluster, "n4").peer_url, "--learner")
    contains(t.change("promote", member).stderr, "Error: etcdserver: can only promote a learner member which is in sync with leader\n")
    voter = next(ID for ID, other in t.members().items() if other.get("name"))
    contains(t.change("promote", f"{voter:x}").stderr, "Error: etcdserver: can only promote a learner member\n")


@check("a learner catches up, is promoted, answers clients; and once removed, no longer", "members")
def _(t):
    t.put("a", "1")
    node = JoiningNode(t.cluster, "n4")
    member, settings = t.add_member("n4", node.peer_url, "--learner")
    t.stack.callback(node.stop)
    node.join(settings["ETCD_INITIAL_CLUSTER"])
    promoted = rf"Member +{member} promoted in cluster {MEMBER}\n"
    wait_for(lambda: re.fullmatch(promoted, t.change("promote", member).stdout), "the learner to be in sync", 40)
    wait_for(lambda: t.ctl("get", t.key("a"), "--print-value-only", endpoints=node.client).stdout == "1\n", "an answer of it")
    t.wait_for_member(f"{member}, started, n4, {node.peer_url}, {t.url(node.client)}, false")
    matches(re.compile(rf"Member +{member} removed from cluster {MEMBER}\n"), t.change("remove", member).stdout)
    t.wait_for_no_other_members()
    wait_for(lambda: t.ctl("put", t.key("a"), "2", "--command-timeout=1s", endpoints=node.client).returncode != 0,
             "the removed member to refuse")


@check("member update changes the peer URL", "members")
def _(t):
    before, after = JoiningNode(t.cluster, "n4").peer_url, JoiningNode(t.cluster, "n4").peer_url
    member, _settings = t.add_member("n4", before)
    matches(re.compile(rf"Member +{member} updated in cluster {MEMBER}\n"), t.change("update", member, f"--peer-urls={after}").stdout)
    t.wait_for_member(f"{member}, unstarted, , {after}, , {t.difference('an unstarted voter is listed as a learner')}")


@check("member remove and member update refuse an unknown member", "members")
def _(t):
    for arguments in (("remove", "7b"), ("update", "7b", f"--peer-urls={JoiningNode(t.cluster, 'n4').peer_url}")):
        contains(t.change(*arguments).stderr, "Error: etcdserver: member not found")
