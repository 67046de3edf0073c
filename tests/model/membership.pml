/*
 * Founding, joining and replacing members while disks are wiped or rolled back (docs/internals/membership.md).
 *
 * Raft is assumed: in one step, a quorum elects the member with the latest log and commits an entry. Entries
 * are numbered in that order and form a tree, and a log is the path to its last entry. Each step picks the
 * members that take part, so the others may be down or cut off.
 *
 * Members 0 to 2 are the founders, and member 3 may replace member 0. Each of these macros removes one rule:
 * NO_SURVEY, NO_MEMORY, NO_LINEAGE, NO_INCARNATION.
 */
#define N 4
#define JOINER 3
#ifndef ENTRIES
#define ENTRIES 3
#endif
#ifndef FAULTS
#define FAULTS 2
#endif

mtype = { FOUNDERS, LEARNER, REPLACED };

/* By entry; 0 stands for the empty log. */
byte path[ENTRIES + 1];  /* The entries up to it, as a bit set. */
byte parent[ENTRIES + 1];
mtype config[ENTRIES + 1] = FOUNDERS;
byte entries;

/* By member. */
bool running[N];
byte last[N];         /* Its log. */
byte known[N];        /* The latest entry that it knows to be committed: the file `lineage`. */
byte incarnation[N] = 1;
byte seen[N * N];     /* The file `peers`; 0: not yet. */
byte faults;

/* For the assertions only. */
byte witnessed[N];    /* Entries of its own history that a reachable peer held when it started. */
bool excused;         /* The faults so far are beyond what the manual promises to survive. */

hidden byte k;

#define prefix(a, b) ((path[a] & ~path[b]) == 0)
#define one_history(a, b) (prefix(a, b) || prefix(b, a))
#define votes(m, e) (config[e] == REPLACED -> m != 0 : m != JOINER)
#define listed(m, e) (config[e] == LEARNER || votes(m, e))

#ifdef NO_INCARNATION
#define recognizes(a, b) true
#else
#define recognizes(a, b) (seen[a * N + b] == 0 || seen[a * N + b] == incarnation[b])
#endif

#ifdef NO_LINEAGE
#define compatible(a, b) true
#else
#define compatible(a, b) (last[a] + last[b] == 0 || one_history(known[a], known[b]))
#endif

#define handshake(a, b) (a != b && running[a] && running[b] && recognizes(a, b) && recognizes(b, a) && compatible(a, b))

#ifdef NO_SURVEY
#define may_elect(voter, candidate) (last[candidate] >= last[voter])
#else
#define may_elect(voter, candidate) (last[candidate] >= known[voter])
#endif

/* Member 0 keeps voting until the replacement commits, so members 1 and 2 are a quorum before and after it. */
#define elects(a, b) (handshake(a, b) && votes(a, last[a]) && votes(b, last[a]) && may_elect(a, a) && may_elect(b, a))

inline replicate(leader, follower) {
  /* No member's log is overwritten with another history. */
  assert(prefix(last[follower], last[leader]));
  last[follower] = last[leader];
  known[follower] = (prefix(last[leader], known[follower]) -> known[follower] : last[leader]);
  seen[leader * N + follower] = incarnation[follower];
  seen[follower * N + leader] = incarnation[leader]
}

inline commit(leader, voter, next) {
  /* No member helps to drop entries that it could have learned of. */
  assert(((witnessed[leader] | witnessed[voter]) & ~path[last[leader]]) == 0);
  /* Within the manual's promise, there is only one history. */
  assert(excused || last[leader] == entries);
  entries++;
  parent[entries] = last[leader];
  path[entries] = path[last[leader]] | 1 << entries;
  config[entries] = next;
  last[leader] = entries;
  known[leader] = entries;
  replicate(leader, voter)
}

/* `reachable` is a bit set of the peers that respond. */
inline start(m, reachable) {
  running[m] = true;
#ifdef NO_MEMORY
  known[m] = last[m];
#endif
  for (k : 0 .. N - 1) {
    if
    :: k != m && running[k] && (reachable >> k & 1) && listed(k, last[m]) && last[k] != 0 ->
      if
      :: recognizes(m, k) && one_history(known[m], known[k]) ->
        witnessed[m] = witnessed[m] | path[last[k]];
        known[m] = (known[k] > known[m] -> known[k] : known[m])
      :: else
      fi;
#ifndef NO_SURVEY
      running[m] = running[m] && (last[m] != 0 || recognizes(k, m))
#endif
    :: else
    fi
  }
  skip
}

inline lose(m, kept) {
  faults++;
  running[m] = false;
  last[m] = kept;
  known[m] = last[m];
  witnessed[m] = 0
}

/* The loss of one disk is survived if every other member, present or former, has met its owner. */
inline wipe(m) {
  excused = excused || faults > 0;
  for (k : 0 .. N - 1) {
    excused = excused || (k != m && (k != JOINER || config[entries] != FOUNDERS) && seen[k * N + m] == 0);
    seen[m * N + k] = 0
  }
  incarnation[m]++;
  lose(m, 0)
}

/* An empty joiner starts only if a member lists it and has never met it. */
#define admits_joiner(a) (running[a] && listed(JOINER, last[a]) && seen[a * N + JOINER] == 0)
#define may_start(m) (!running[m] && (m != JOINER || last[m] != 0 || admits_joiner(0) || admits_joiner(1) || admits_joiner(2)))

/* A fault matters only if an election can follow. */
#define may_fail (faults < FAULTS && entries < ENTRIES)

#define a (_pid / N)
#define b (_pid % N)

/* One process for each ordered pair of members. */
active [N * N] proctype pair() {
end:
  do
  :: d_step { may_start(a) -> start(a, 1 << b) }
  :: d_step { may_start(a) -> start(a, ~(1 << b)) }
  :: d_step { a == b && running[a] && may_fail -> wipe(a) }
  :: d_step { a == b && may_fail && parent[last[a]] != 0 -> excused = true; lose(a, parent[last[a]]) }
  :: d_step { entries < ENTRIES && elects(a, b) -> commit(a, b, config[parent[entries]]) }
  :: d_step { entries < ENTRIES && elects(a, b) && last[a] != 0 && config[last[a]] == FOUNDERS -> commit(a, b, LEARNER) }
  :: d_step { entries < ENTRIES && elects(a, b) && a != 0 && b != 0 && config[last[a]] == LEARNER && last[JOINER] == last[a] ->
       commit(a, b, REPLACED) }
  :: d_step { handshake(a, b) && listed(b, last[a]) && last[a] > last[b] -> replicate(a, b) }
  od
}
