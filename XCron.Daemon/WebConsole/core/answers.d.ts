// What the API answers, as far as the console reads it: types for tsc, which no browser loads. docs/reference/api.md
// describes the calls and /openapi/v1.json their fields. Times are strings of unix seconds, durations are numbers of
// seconds.

type RunStatus = 'ok' | 'failed' | 'skipped' | 'cancelled' | 'running' | 'waiting' | 'due';

type TaskState = 'scheduled' | 'waiting' | 'running' | 'paused' | 'completed' | 'failed' | 'expired';

/** Why a scheduled time is outstanding. */
type Cause =
  'paused' | 'queue' | 'earlier_run' | 'needs' | 'running' | 'retrying' | 'failed' | 'skipped' | 'cancelled' | 'late';

/** What a scheduled time needs. */
type Repair = 'retry' | 'make_up' | 'wait' | 'none';

/** A scheduled time of a task. It has no task_id if the task is missing or the key does not see it. */
interface TaskTime {
  task_id?: string;
  name?: string;
  scheduled_time: string;
  repair?: Repair;
  /** Only if it holds back a task in order; so are the next two. */
  cause?: 'missing' | Cause;
  waiting?: number;
  needs_person?: true;
}

interface Run {
  run_id: string | null;
  scheduled_time: string;
  start_time: string | null;
  end_time: string | null;
  attempt: number;
  status: RunStatus;
  repair?: Repair;
  dismissed?: true;
  waits_for?: TaskTime;
  /** Its work may be done, so "Retry all" leaves it out. */
  in_doubt?: true;
  http_status: number | null;
  error: string | null;
  /** The node of xcron that sent it. */
  node: string | null;
  /** The instance of the service that did the work. */
  worker?: string;
  /** Only in calls about one task. */
  log?: string;
  log_url?: string;
  own_body?: true;
  /** The IP address of the last failed attempt. */
  address?: string;
  /** The first bytes of the response. */
  answer?: string;
  warning?: string;
  /** Only while a worker has the long job; so are the next two. */
  accept_time?: string;
  heartbeat_time?: string;
  progress?: number;
  message?: string;
  /** What the service may have done in all attempts. */
  work?: 'done' | 'failed' | 'unknown' | 'not_started';
  work_detail?: string;
  earlier_attempts?: Run[];
  /** The row stands for this many due times, from scheduled_time to missed_until. */
  missed?: number;
  missed_until?: string;
  /** Only in the list of outstanding times; so is the next one. */
  outstanding_since?: string;
  cause?: Cause;
  /** Then url is the one that the run had, or empty. */
  url_changed?: true;
  /** In listRuns; so are the next four. */
  task_id?: string;
  type?: 1 | 2;
  name?: string;
  title?: string;
  url?: string;
}

interface Task {
  task_id: string;
  name?: string;
  title?: string;
  /** The set of apply that it belongs to. */
  set?: string;
  /** Repeating, or once. */
  type: 1 | 2;
  format: string;
  /** The schedule in words. */
  description?: string;
  timezone?: string;
  /** The console keeps body and expect as JSON text. */
  callback: {
    url: string, method: string, timeout: number, body?: string, text?: string, expect?: string, ok_status?: number[],
  };
  retry: { max_attempts: number };
  async?: { timeout: number, heartbeat?: number, must_report?: boolean };
  calendar?: string;
  done_within?: number;
  only_latest?: boolean;
  in_order?: boolean;
  needs?: string[];
  /** It has done_within, or inherits it from its chain. */
  watched?: true;
  outstanding?: number;
  dismissed_until?: string;
  paused?: true;
  /** The label of a key, an address, "restore" or "http_410". */
  paused_by?: string;
  pause_user?: string;
  pause_time?: string;
  pause_note?: string;
  state: TaskState;
  create_time: string;
  next_run_time: string | null;
  run_count: number;
  fail_count: number;
  tags?: Record<string, string>;
  queue?: string;
  last_run: Run | null;
  open_failure?: Run;
  next_repair?: TaskTime;
  waits_for?: TaskTime;
  current_run?: Run;
  /** Ids of tasks. */
  predecessor?: string;
  followers?: string[];
  /** What became of its last runs, newest first. */
  recent?: RunStatus[];
  owner: string | null;
}

/** How many runs a stretch of time had, or will have. Late ones are among the others. */
interface Slot {
  /** When it begins. */
  time: string;
  ok?: number;
  failed?: number;
  skipped?: number;
  running?: number;
  late?: number;
  overdue?: number;
  due?: number;
}

interface Target {
  target: string;
  p50: number;
  p99: number;
  failing_since: string | null;
}

interface Member {
  id: string;
  host: string;
  role: 'leader' | 'follower' | 'candidate' | 'learner';
  voter: boolean;
  up: boolean;
  since: string | null;
  lag: number | null;
  shards: number;
  version: string | null;
  clock_offset?: number | null;
  machine: Machine | null;
  drained?: boolean;
  backups?: { newest: string | null };
}

interface Machine {
  cpu: number;
  memory_total: number;
  memory_available: number;
  disk_total: number;
  disk_free: number;
}

interface Queue {
  name: string;
  max_concurrent: number | null;
  max_per_second: number | null;
  paused: boolean;
  tasks: number;
  waiting: number;
  running: number;
  /** Tasks whose last run failed. */
  failed: number;
}

/** Dates are written as "2026-10-01". */
interface Calendar {
  name: string;
  weekdays: string[];
  off: string[];
  on: string[];
  through: string | null;
  tasks: number;
  /** The first of its tasks. */
  used_by: { task_id: string, name: string | null }[];
}

/** What a change of a calendar does to the coming runs of its tasks. */
interface CalendarEffect {
  affected: number;
  runs_now?: number;
  not_checked?: number;
  tasks: { task_id: string, name?: string, paused?: true, runs_now?: string, changes: RunChange[], more?: true }[];
}

/** Runs of one day. Without before they are added, and without after they are dropped. */
interface RunChange {
  before?: string;
  after?: string;
  runs: number;
}

/** What somebody did to a task. */
interface Change {
  time: string;
  action: string;
  by?: string;
  user?: string;
  note?: string;
  /** The number of tasks, if it stands for many. */
  count?: number;
  scheduled_time?: string;
  until?: string;
  fields?: string[];
  /** The console keeps objects and arrays among the values as JSON text. */
  before?: Record<string, unknown>;
  after?: Record<string, unknown>;
}

/** A day off on which a schedule is due. Its run is skipped unless it is moved. */
interface DayOff {
  date: string;
  moved_to: string | null;
}

/** One meaning of an ambiguous expression. */
interface Reading {
  dialect: string;
  format: string;
  description: string;
}

/** A task of a chain with its last run for one scheduled time. The console collects it from several calls. */
interface Step {
  task: Task;
  run: Run | undefined;
  isForgotten: boolean;
  followers: Step[];
}

/** One time, and one task of each chain that it holds back. The console collects it from several calls. */
interface Holdup {
  root: TaskTime;
  holder: Task | undefined;
  tasks: FoundTask[];
}

/** A row of the grid. The console collects it from several calls. */
interface GridRow {
  task: Task;
  /** The first task of its chain. */
  head: Task;
  /** Of several rows for one time, the first counts. */
  runs: Run[];
  isComplete: boolean;
}

interface Cluster {
  leader: string | null;
  self: string;
  members: Member[];
  can_lose?: number;
}

/** A problem or a notice. Its kind says which fields it has. */
interface Finding {
  kind: string;
  message?: string;
  name?: string;
  peer?: string;
  detail?: string;
  since?: string;
  count?: number;
  more?: true;
  tasks?: FoundTask[];
  waits_for?: TaskTime;
}

interface FoundTask {
  task_id: string;
  name?: string;
}

interface Stats {
  tasks: Record<TaskState, number>;
  /** Tasks whose last run failed. */
  failing: { tasks: number, since: string | null };
  outstanding?: { runs: number, tasks: number };
  uptime: number;
}

/** Something that people are told of, and that is not over. */
interface Incident {
  kind: 'task_failing' | 'runs_outstanding' | 'more_failing' | 'runs_late' | 'member_gone' | 'disk_nearly_full'
    | 'calendar_ending' | 'node_cannot_reach' | 'settings_differ' | 'backup_failing' | 'memory_nearly_full';
  /** The task's, the calendar's, or the node's address. */
  name: string | null;
  title?: string;
  since: string;
  detail: string | null;
  task_id?: string;
  failed_runs?: number;
  outstanding?: number;
}

/** A task without done_within whose due run has waited for an earlier run for too long. */
interface HeldTask {
  task_id: string;
  name?: string;
  title?: string;
  since: string;
}

/** What was said to an address. */
interface Message {
  time: string;
  address: string | null;
  title: string;
  status: 'ok' | 'failed';
  error: string | null;
}

/** By call. */
interface Answers {
  listTasks: { tasks: Task[], next_cursor: string | null, complete?: false };
  listRuns: { runs: Run[], next_cursor?: string | null, complete?: boolean };
  listChanges: { changes: Change[], next_cursor?: string | null };
  listCalendars: { calendars: Calendar[] };
  setCalendar: { effect?: CalendarEffect };
  chain: { first: Step, time: string | undefined, times: string[], isCut: boolean };
  runAt: { unix: string, run: Run | undefined, isForgotten: boolean };
  holdups: Holdup[];
  grid: { rows: GridRow[], unknown: string[], isCut: boolean };
  changeTasks: {
    changed: number, unchanged: number, refused: number, warnings?: string[],
    errors: { task_id: string, name?: string, message: string }[],
  };
  dismissRun: { dismissed: number, outstanding: number, warnings?: string[] };
  listQueues: { queues: Queue[] };
  queryTask: Task;
  retryRun: {
    run_id?: string, scheduled_time: string, repair: Repair, existing?: true, settled?: true, dismissed?: true,
    warnings?: string[],
  };
  previewSchedule: {
    times: string[], description: string, warnings?: string[], readings?: Reading[], days_off?: DayOff[],
  };
  timeline: { steps: Slot[], now: string };
  targets: { targets: Target[] };
  cluster: Cluster;
  listAlerts: {
    addresses: string[], incidents: Incident[], more: number, messages: Message[], held_back?: HeldTask[],
  };
  stats: Stats;
  status: { problems: Finding[], notices: Finding[] };
}
