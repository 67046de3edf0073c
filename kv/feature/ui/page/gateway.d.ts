// The messages of the JSON gateway, as far as the page reads them. Only the type checker uses this file.
// The gateway omits zero fields, and sends 64-bit integers as decimal strings and bytes in base64.

type Int64 = string;
type Base64 = string;
type Integers<Names extends string> = Partial<Record<Names, Int64>>;
type Doubles<Names extends string> = Partial<Record<Names, number>>;

interface Header {cluster_id: Int64; member_id: Int64; revision: Int64; raft_term?: Int64; leader_id?: Int64}
interface KeyValue {key: Base64; value?: Base64; mod_revision: Int64; create_revision?: Int64; version?: Int64; lease?: Int64}
interface Change {kv: KeyValue; unix_ms?: Int64; user?: Base64; lease_expiry?: boolean}
interface Permission {permType?: "WRITE" | "READWRITE"; key?: Base64; range_end?: Base64}

interface WatchResponse {
  watch_id?: Int64;
  canceled?: boolean;
  cancel_reason?: string;
  compact_revision?: Int64;
  events?: {type?: "DELETE"; kv: KeyValue}[];
}

interface Interval extends Integers<"requests" | "log_writes">, Doubles<"age_seconds" | "request_seconds" | "log_write_seconds"> {
  seconds: number;
}

interface Backups extends Doubles<"seconds_since_success" | "seconds_until_attempt"> {directory: Base64; error?: string}

interface Archive extends Integers<"first_time" | "first_revision" | "revision" | "base_time" | "gaps">, Doubles<"lag_seconds"> {
  url: string;
  writing?: boolean;
  needs_base?: boolean;
  error?: string;
  base_error?: string;
  cleanup_error?: string;
  loss?: string;
}

interface MemberReport {
  member: {ID: Int64; name?: string; clientURLs?: string[]};
  voter?: boolean;
  version?: {server?: string; commit?: string; cluster_version?: number; supported_cluster_version?: number};
  status?: Integers<"leader" | "raftIndex" | "raftAppliedIndex" | "dbSize"> & {header: Header; errors?: string[]};
  details?: Integers<"quota_bytes" | "disk_free_bytes" | "watchers" | "keys" | "incarnation"> & {
    links?: Integers<"to" | "match">[];
    intervals?: Interval[];
    backups?: Backups;
    archive?: Archive;
    load?: Load;
  };
}

type Finding = Record<"check" | "severity" | "cause" | "evidence" | "advice" | "command", string>;
type LoadList = "users" | "clients" | "connections" | "prefixes";
type Load = Partial<Record<LoadList, LoadRow[]>> & {needs_root?: boolean};

interface LoadRow extends Doubles<"requests" | "rejected" | "received_bytes" | "sent_bytes" | "waiting_seconds">, Integers<"watch_lag"> {
  name?: Base64;
}

interface Quota extends Integers<"bytes" | "live_bytes" | "limit_bytes" | "keys" | "limit_keys" | "requests" | "rejections"> {
  prefix: Base64;
  counting?: boolean;
  used_ratio?: number;
}

interface PrefixSize extends Integers<"keys" | "live_bytes" | "history_bytes"> {prefix?: Base64}
interface Diagnosis {header: Header; members: MemberReport[]; merged_findings?: Finding[]; load?: Load; quotas?: Quota[]; failure_tolerance?: number}

interface SlowRequest extends Integers<`${string}_micros` | "response_bytes"> {
  method: string;
  code: string;
  key?: Base64;
  user?: Base64;
  client?: string;
  trace_id?: string;
}

// The page is read-only: a call to a path that is not listed here fails the type check.
interface Responses {
  "auth/authenticate": {token: string};
  "auth/role/get": {perm?: Permission[]};
  "auth/status": {enabled?: boolean};
  "auth/user/get": {roles?: string[]};
  "cairn/diagnose": Diagnosis;
  "cairn/history/changes": {changes?: Change[]; next_revision?: Int64; next_change?: number};
  "cairn/logout": {ended?: boolean};
  "cairn/prefix-sizes": {sizes?: PrefixSize[]; next?: object};
  "cairn/slow-requests": {requests?: SlowRequest[]};
  "kv/range": {header: Header; kvs?: KeyValue[]; more?: boolean; count?: Int64};
  "lease/leases": {leases?: {ID: Int64}[]};
  "lease/timetolive": {TTL?: Int64; grantedTTL?: Int64; keys?: Base64[]};
}
