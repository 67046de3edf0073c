/*
 * Members that found, replace and resize their cluster without commands (docs/internals/membership.md).
 *
 * As in membership.pml, Raft is assumed: one step elects a leader and commits an entry with any majority of the
 * running voters. Incarnations and lineage are left out, so these rules have to be safe without them.
 *
 * Hosts 0 to 2 are the founders, with the IDs 1 to 3. Host 3 has the name of host 2, and may lack the credentials.
 * An operator may remove a voter, or replace host 2 by host 3, REMOVALS times, and add the host again. With REUSE,
 * host 2 may be emptied and set up for another cluster. With RESTORE, the founders keep --restore-from.
 * copies.pml has the copies of a volume.
 *
 * Each macro NO_... removes one rule, and check.sh names the assertion that then fails.
 */
#define N 4
#ifndef FAULTS
#define FAULTS 2
#endif
#ifndef JOINS
#define JOINS 2
#endif
#ifndef REMOVALS
#define REMOVALS 0
#endif

/* By host. */
bool up[N];
byte id[N];        /* 0: its directory is empty, or its files are set aside. */
bool has_entries[N];
bool current[N];   /* It holds the latest committed entry. */
bool trusted;      /* Host 3 has the credentials. */
bool has_other_name;   /* With one of these two, host 2 neither lists the cluster nor derives its ID. */
bool has_other_secret;
bool has_deadline;     /* The founders have --found-before. */

/* Replicated, by name; 0: none. */
byte voter[3] = {1, 2, 3};
byte learner[3];
byte size = 3;
bool founded;
bool retired[3];   /* By peer URL, so it does not concern host 3. */
bool votes_at_3;   /* The voter with the name of host 2 has the URL of host 3. */

byte next_id = 4;
byte faults;
byte removals;
bool taken_out[N]; /* The operator's intent, by host. */
bool first_start_is_over;
hidden byte k;

#define name(h) (h == 3 -> 2 : h)
#define votes(h) (id[h] != 0 && voter[name(h)] == id[h])
#define learns(h) (id[h] != 0 && learner[name(h)] == id[h])
#define voters ((voter[0] != 0) + (voter[1] != 0) + (voter[2] != 0))
#define count(p) (p(0) + p(1) + p(2) + p(3))
#define active_voter(h) (up[h] && votes(h))
#define current_voter(h) (active_voter(h) && current[h])
#define holds_data(h) (votes(h) && current[h])
#define has_quorum (2 * count(active_voter) > voters)
#define me _pid
#define namesake_runs(h) (name(h) == name(me) && active_voter(h))
#define last_name (voter[2] != 0 -> 2 : 1)
#define stays(h) (name(h) != last_name && current_voter(h))
#define is_reused (me == 2 && (has_other_name || has_other_secret))
/* For a host that is no member: it has a removed member's files, and the voter with its name is at another URL. */
#define takes_place_back (id[me] != 0 && me >= 2 && voter[2] != 0 && votes_at_3 != (me == 3))

#ifdef NO_UNANIMITY
#define agrees(h) (!up[h] || !has_entries[h])
#else
#define agrees(h) (up[h] && !has_entries[h])
#endif
/* Host 3 is not listed. The manual promises nothing if it has data and is down while all founders are empty. */
#define may_found (agrees(0) && agrees(1) && agrees(2) && !has_entries[3])

#ifdef NO_SILENCE
#define is_vacant true
#else
#define is_vacant (count(namesake_runs) == 0)
#endif
#ifdef NO_SIZE
#define has_room true
#else
#define has_room (voter[name(me)] != 0 || voters < size)
#endif
#ifdef NO_HEALTH
#define may_shrink true
#else
#define may_shrink (2 * count(stays) > voters - 1)
#endif
#ifdef NO_PROOF
#define proves true
#else
#define proves (me != 3 || trusted)
#endif
#ifdef NO_RETIREMENT
#define is_retired false
#else
#define is_retired (me < 3 && retired[me])
#endif
#ifdef NO_REMOVED_FILES
#define is_superseded false
#else
#define is_superseded takes_place_back
#endif
/* The cluster calls the URL of its dead member, and may ask for no secret. So the host has to decline. */
#if defined(NO_NAME_MATCH)
#define is_invited (me != 2 || !has_other_secret)
#elif defined(NO_SECRET_MATCH)
#define is_invited (me != 2 || !has_other_name)
#else
#define is_invited (!is_reused)
#endif
#if !defined(RESTORE)
#define is_in_time true
#elif defined(NO_DEADLINE)
#define is_in_time (!has_deadline || !first_start_is_over)
#else
#define is_in_time (has_deadline && !first_start_is_over)
#endif

inline found() {
  assert(!first_start_is_over);
  id[me] = me + 1
}

inline commit() {
  /* The leader has every committed entry, unless all their copies are lost. */
  assert(!founded || count(current_voter) > 0 || count(holds_data) == 0);
  founded = true;
  for (k : 0 .. N - 1) {
    current[k] = active_voter(k);
    has_entries[k] = has_entries[k] || current[k]
  }
  skip
}

inline empty_directory() {
#ifdef NO_REPLICATED_RETIREMENT
  retired[name(me)] = false;
#endif
  id[me] = 0;
  has_entries[me] = false;
  current[me] = false
}

/* The host may crash before it has stored the ID. */
inline enroll(stored) {
  assert(!is_reused);
  assert(!takes_place_back);
  commit();
  empty_directory();
#ifdef NO_NEW_ID
  id[me] = voter[name(me)];
#else
  learner[name(me)] = next_id;
  id[me] = (stored -> next_id : 0);
#endif
  next_id++
}

#define may_enroll \
  (up[me] && !votes(me) && !learns(me) && has_quorum && next_id < 4 + JOINS && proves && is_vacant && has_room && \
   is_invited && !is_retired && !is_superseded)

inline promote() {
  assert(!taken_out[me]);
  assert(me != 3 || trusted);
  assert(count(namesake_runs) == 0);
  assert(voter[name(me)] != 0 || voters < size);
  commit();
  voter[name(me)] = id[me];
  learner[name(me)] = 0;
  votes_at_3 = (me < 2 -> votes_at_3 : me == 3);
  commit()
}

inline shrink() {
  voter[last_name] = 0;
  assert(has_quorum);
  commit()
}

/* A host that has a successor already stays in the cluster, so that removal is left out. */
#define remains(h) (name(h) != me && current_voter(h))
#define may_remove (me < 3 && founded && removals < REMOVALS && voter[me] != 0 && learner[me] == 0 && has_quorum && 2 * count(remains) > voters - 1)

inline remove() {
  removals++;
  taken_out[me] = true;
  retired[me] = true;
  voter[me] = 0;
  commit()
}

/* `member replace`, as one step. Host 2 may be running. */
inline move_to_host_3() {
  remove();
#ifdef NO_RETIREMENT_BY_REPLACE
  retired[me] = false;
#endif
  id[3] = next_id;
  voter[me] = next_id;
  votes_at_3 = true;
  next_id++;
  commit()
}

active [N] proctype host() {
end:
  do
  :: d_step { up[me] = !up[me] }
  :: d_step { me == 3 && !founded -> trusted = true }
  :: d_step { !up[me] && id[me] != 0 && faults < FAULTS -> faults++; empty_directory() }
  :: d_step { me < 3 && up[me] && id[me] == 0 && may_found && is_in_time && !is_reused -> found() }
  :: d_step { me < 3 && has_quorum -> commit(); size = me + 1 }
  :: d_step { may_enroll -> enroll(true) }
  :: d_step { may_enroll -> enroll(false) }
  :: d_step { up[me] && learns(me) && count(current_voter) > 0 -> current[me] = true; has_entries[me] = true }
  :: d_step { up[me] && learns(me) && current[me] && has_quorum && is_vacant && has_room -> promote() }
  :: d_step { me == 0 && founded && has_quorum && voters > size && may_shrink -> shrink() }
  :: d_step { may_remove -> remove() }
  :: d_step { me == 2 && may_remove && !votes_at_3 && up[3] && id[3] == 0 && next_id < 4 + JOINS -> move_to_host_3() }
  :: d_step { taken_out[me] && has_quorum -> commit(); taken_out[me] = false; retired[me] = false }
#ifdef REUSE
  :: d_step { me == 2 && !up[me] && id[me] == 0 -> has_other_name = true }
  :: d_step { me == 2 && !up[me] && id[me] == 0 -> has_other_secret = true }
#endif
#ifdef RESTORE
  :: d_step { !founded -> has_deadline = true }
  :: d_step { founded -> first_start_is_over = true }
#endif
  od
}
