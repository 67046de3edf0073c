/*
 * Two directories with one member's identity, and the two other voters, which decide whose process they admit
 * (docs/internals/membership.md).
 *
 * Host 0 has the original. Host 1 gets a copy at any time, and may have another token. A move is a copy whose
 * original has stopped, with or without `member update`. Any host or peer may lose power, the peers may be cut off
 * from each other, and calls to the recorded URL may get no response.
 *
 * Raft is assumed: one step elects a leader and commits an entry. Logs are only compared, so the model needs no
 * indexes. The peers judge one at a time, and a running process calls them within the 2 s that an older log waits.
 * The survey of membership.pml is left out, because a power cut can erase that an entry was committed.
 * So is a leader that sends nothing to a log that has lost entries: here, every admitted process catches up.
 *
 * A variant NO_... removes one rule, and a variant PRICE_... forbids something that the rules accept. check.sh names
 * the property that each one violates.
 */
mtype = {
  ALL_RULES,
  NO_OWN_STREAM,         /* A peer rejects a process while another one is connected to it, */
  NO_PEER_STREAM,        /* or to a peer that it is connected to, */
  NO_URL_CALL,           /* or responds at the recorded URL, */
  NO_REPORTED_REJECTION, /* unless that one says that it is rejected. */
  NO_SILENT_URL,         /* Silence at the recorded URL is no evidence. */
  NO_PING,               /* A stream that ignores a ping is closed. */
  NO_TOKEN,              /* Another token is admitted only at the recorded URL. */
  NO_LOG_CHECK,          /* A log must reach the index that the peer has recorded, */
  NO_RECORD_AT_START,    /* after each start of the member */
  NO_RECORD_FOR_COPY,    /* and while a copy runs, */
  NO_DURABLE_RECORD,     /* in a file. */
  NO_EMPTY_ENTRY,        /* A peer that sees two processes proposes an entry. */
  NO_CATCH_UP,           /* An older log is still admitted, */
  NO_OLDER_AT_URL,       /* but only at the recorded URL, */
  NO_WAIT_FOR_NEWER,     /* while no better process runs, */
  NO_CURRENT_PEER,       /* and by a peer that has every committed entry. */
  NO_WITHDRAWAL,         /* A rejected process closes its streams, */
  NO_LEADER_GUARD,       /* unless it has a leader, */
  NO_RETRY,              /* and continues once nobody rejects it. */
  PRICE_CLONE,           /* A current clone that starts while its original is down is the member. */
  PRICE_OLD_HOST,        /* Without `member update`, the old host is admitted again once the new one is down. */
  PRICE_ABSENT_PEER,     /* A peer without a record forms a quorum with an older copy, and writes are lost. */
  PRICE_PARTITION        /* Peers that are cut off from each other admit one process each. */
};
#ifndef VARIANT
#define VARIANT ALL_RULES
#endif

#define NONE 2
#define DEAD 3 /* A stream whose host has lost power. */

#define ABSENT 0
#define DOWN 1
#define DIALING 2
#define REJECTED 3

/* By host. */
byte state[2] = {DOWN, ABSENT};
bool host_is_current[2] = true; /* Its log has the latest committed entry. */

/* By peer, durable. */
bool peer_is_current[2] = true;
bit recorded_url[2];
byte older[2] = NONE; /* The host whose log ends before the index in this peer's file `lineage`. */

/* By peer, lost in a power cut. */
bool up[2] = true;
byte stream[2] = NONE;
byte noted_run[2] = NONE; /* The process for whose start the peer has recorded an index. */

bit committed_url;
byte with_leader = NONE;
bool peers_are_cut;
bool url_is_silent;
bool copy_has_other_token;

/* Only the properties read these. */
bit owner;                 /* The host that last acknowledged an entry. */
byte witnessed[2] = NONE;  /* By peer: the host that it has to remember as older. */
bool has_split;            /* Ends the search. */
hidden byte k;

/* Spin prints the expression of a failed assertion, so each property has a variable. */
#define require(property, condition) property = (condition); assert(property)
hidden byte one_process, keeps_writes, keeps_place, same_token, older_stays_out, newer_wins, lone_is_admitted,
            one_is_admitted, copy_falls_behind, price;

#define other(x) (1 - x)
#define runs(h) (state[h] == DIALING || state[h] == REJECTED)
#define linked (up[0] && up[1] && !peers_are_cut)
#define is_connected(h) (stream[0] == h || stream[1] == h)
#define is_reached(p, h) (runs(h) && recorded_url[p] == h && !url_is_silent)
#define has_other_stream(p, h) (stream[p] != NONE && stream[p] != h)
#define is_foreign(h) (h == 1 && copy_has_other_token)

/* The evidence for which peer p rejects the process of host h. */
#define twin_is_connected(p, h) \
  (VARIANT != NO_OWN_STREAM && has_other_stream(p, h) || \
   VARIANT != NO_PEER_STREAM && linked && has_other_stream(other(p), h))
#define counts_as_rejected(p, h) \
  (VARIANT != NO_REPORTED_REJECTION && state[h] == REJECTED || older[p] == h || twin_is_connected(p, h))
#define twin_responds(p, h) \
  (VARIANT != NO_URL_CALL && is_reached(p, other(h)) && !counts_as_rejected(p, other(h)))
#define token_differs(p, h) (VARIANT != NO_TOKEN && is_foreign(h) && !is_reached(p, h))
#define has_better_twin(h) (runs(other(h)) && !is_foreign(other(h)))
/* With three voters, a leader and a response from all voters both mean that the peers are linked. */
#define may_catch_up(p, h) \
  (VARIANT != NO_CATCH_UP && (VARIANT == NO_OLDER_AT_URL || is_reached(p, h)) && linked && \
   (VARIANT == NO_WAIT_FOR_NEWER || !has_better_twin(h)) && (VARIANT == NO_CURRENT_PEER || peer_is_current[p]))
#define lacks_entries(p, h) (VARIANT != NO_LOG_CHECK && older[p] == h && !may_catch_up(p, h))
#define rejects(p, h) \
  (up[p] && stream[p] != h && (twin_is_connected(p, h) || twin_responds(p, h) || token_differs(p, h) || \
                               lacks_entries(p, h) || VARIANT == NO_SILENT_URL && !is_reached(p, h)))
#define is_rejected(h) (rejects(0, h) || rejects(1, h))
#define sees_copy(p, h) (VARIANT != NO_RECORD_FOR_COPY && runs(other(h)) && older[p] != other(h))

/* What the members do by themselves. */
#define may_admit(p, h) (up[p] && state[h] == DIALING && stream[p] != h && !rejects(p, h))
#define may_withdraw(h) \
  (VARIANT != NO_WITHDRAWAL && state[h] == DIALING && (VARIANT == NO_LEADER_GUARD || with_leader != h) && is_rejected(h))
#define may_continue(h) (VARIANT != NO_RETRY && state[h] == REJECTED && !is_rejected(h))
#define may_close(p) (VARIANT != NO_PING && stream[p] == DEAD)
#define may_replicate(p) (linked && !peer_is_current[p])
#define may_propose(p, h) (VARIANT != NO_EMPTY_ENTRY && stream[0] == h && stream[1] == h && sees_copy(p, h))
#define is_busy(x) \
  (may_admit(x, 0) || may_admit(x, 1) || may_withdraw(x) || may_continue(x) || may_close(x) || may_replicate(x) || \
   may_propose(x, 0) || may_propose(x, 1))

inline close_stream(p, remainder) {
  stream[p] = remainder;
  with_leader = (is_connected(with_leader) -> with_leader : NONE)
}

inline close_streams(h, remainder) {
  close_stream(0, (stream[0] == h -> remainder : stream[0]));
  close_stream(1, (stream[1] == h -> remainder : stream[1]))
}

inline power_off_host(h) {
  state[h] = DOWN;
  close_streams(h, DEAD);
  noted_run[0] = (noted_run[0] == h -> NONE : noted_run[0]);
  noted_run[1] = (noted_run[1] == h -> NONE : noted_run[1])
}

inline power_off_peer(p) {
  up[p] = false;
  close_stream(p, NONE);
  noted_run[p] = NONE;
  older[p] = (VARIANT == NO_DURABLE_RECORD -> NONE : older[p])
}

inline admit(p, h) {
  /* A second process connects only to a peer that reaches neither the first one nor that one's peer. */
  has_split = is_connected(other(h));
  require(one_process, !has_split || stream[p] != other(h) && !linked);
  require(one_process, with_leader != other(h) || !is_reached(p, other(h)));
  require(same_token, !is_foreign(h) || recorded_url[p] == h);
  require(older_stays_out, witnessed[p] != h || recorded_url[p] == h);
  require(newer_wins, witnessed[p] != h || !has_better_twin(h));
  require(price, !(VARIANT == PRICE_PARTITION && has_split));
  require(price, !(VARIANT == PRICE_CLONE && h != owner && host_is_current[h] && state[owner] == DOWN));
  require(price, !(VARIANT == PRICE_OLD_HOST && h == 0 && witnessed[p] == h));
  stream[p] = h
}

inline withdraw(h) {
  require(keeps_place, with_leader != h);
  state[h] = REJECTED;
  close_streams(h, NONE)
}

inline replicate(p) {
  peer_is_current[p] = true;
  recorded_url[p] = committed_url
}

inline commit_without_member() {
  replicate(0);
  replicate(1);
  host_is_current[0] = false;
  host_is_current[1] = false
}

/* Peer p learns that host h has acknowledged a new entry. */
inline record(p, h) {
  if
  :: state[other(h)] != ABSENT ->
     witnessed[p] = (noted_run[p] != h -> other(h) : witnessed[p]);
     older[p] = (VARIANT != NO_RECORD_AT_START && noted_run[p] != h || sees_copy(p, h) -> other(h) : older[p])
  :: else
  fi;
  noted_run[p] = h
}

/* Peer p and its connected process commit an entry. The other peer gets it too if `by_all`. */
inline commit(p, by_all) {
  owner = stream[p];
  has_split = !peer_is_current[p] && !host_is_current[owner];
  require(keeps_writes, !has_split || witnessed[p] != owner);
  require(price, !(VARIANT == PRICE_ABSENT_PEER && has_split && recorded_url[p] == owner));
  with_leader = owner;
  host_is_current[owner] = true;
  host_is_current[other(owner)] = false;
  for (k : 0 .. 1) {
    older[k] = (older[k] == owner -> NONE : older[k]);
    witnessed[k] = (witnessed[k] == owner -> NONE : witnessed[k]);
    if
    :: k == p || by_all -> replicate(k); record(k, owner)
    :: else -> peer_is_current[k] = false
    fi
  }
  skip
}

#define is_lone(h) (h == owner && runs(h) && !runs(other(h)) && !is_foreign(h))
#define has_all_streams(h) ((!up[0] || stream[0] == h) && (!up[1] || stream[1] == h))
#define has_claim(h) (runs(h) && !is_foreign(h) && !is_foreign(owner) && (h == owner || is_reached(0, h)))

inline check_progress(h) {
  /* Only the streams of its previous process delay a member that restarts with its own data. */
  require(lone_is_admitted, !is_lone(h) || !is_rejected(h) || stream[0] == DEAD || stream[1] == DEAD);
  if
  :: is_busy(0) || is_busy(1)
  :: else ->
     require(lone_is_admitted, !is_lone(h) || has_all_streams(h));
     require(one_is_admitted, !linked || !has_claim(h) || has_all_streams(0) || has_all_streams(1));
     require(copy_falls_behind,
             !linked || !has_all_streams(h) || !runs(other(h)) || older[0] == other(h) && older[1] == other(h))
  fi
}

#define me _pid

/* Takes the steps of peer `me` and of host `me`. */
active [2] proctype steps() provided (!has_split) {
end:
  do
  :: d_step { may_admit(me, 0) -> admit(me, 0) }
  :: d_step { may_admit(me, 1) -> admit(me, 1) }
  :: d_step { may_withdraw(me) -> withdraw(me) }
  :: d_step { may_continue(me) -> state[me] = DIALING }
  :: d_step { may_replicate(me) -> replicate(me) }
  :: d_step { stream[me] < NONE -> commit(me, false) }
  :: d_step { stream[me] < NONE && linked -> commit(me, true) }
  :: d_step { linked -> commit_without_member() }
  :: d_step { linked -> committed_url = me; commit_without_member() }
  :: d_step { stream[me] < NONE -> committed_url = stream[me]; commit(me, false) }
  :: d_step { close_stream(me, NONE) }
  :: d_step { power_off_peer(me) }
  :: d_step { up[me] = true }
  :: d_step { runs(me) -> power_off_host(me) }
  :: d_step { state[me] == DOWN -> state[me] = DIALING }
  :: d_step { state[1] == ABSENT -> state[1] = DOWN; host_is_current[1] = host_is_current[0]; copy_has_other_token = me }
  :: d_step { peers_are_cut = me }
  :: d_step { url_is_silent = me }
  :: d_step { check_progress(me) }
  od
}
