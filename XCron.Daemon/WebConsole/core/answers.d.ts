// What the API answers: types for tsc, which no browser loads. AnswerTypesTests generates this file from
// /openapi/v2.json, which describes each field. Times are strings of unix seconds.

interface PlanPreviewRuns {
  task_id: string; name?: string; scheduled_time: string; work?: string; work_detail?: string; own_body?: boolean;
  url_changed?: boolean; left_out?: string;
}

interface PlanPreview {
  runs: PlanPreviewRuns[]; effects: string[]; confirm: string[];
}

interface MessageParts {
  title: string; details?: string; answer?: string; stopped_retrying?: boolean; advice?: string; caution?: string;
  needs_care?: boolean;
}

interface ActionFilter {
  family?: string; match?: string; state?: string; last_run?: string; paused_by?: string; type?: number;
  task_ids?: string[]; include_unknown?: boolean;
}

interface NextStep {
  action: string; text?: string; command?: string; filter?: ActionFilter;
}

interface TaskTime {
  task_id?: string; name?: string; scheduled_time: string; repair?: string; cause?: string; waiting?: number;
  needs_person?: boolean; blocks?: boolean; outstanding?: boolean; run_id?: string; timezone?: string;
  failures?: number; error?: string; error_text?: string; host?: string; work?: string; work_detail?: string;
  answer?: string; own_body?: boolean; former_body?: boolean; caution?: string; paused_by?: string; pause_note?: string;
  shared_pause_time?: string; paused_until?: string; queue?: string; retry_time?: string; heard_time?: string;
  give_up_time?: string; message?: string; parts?: MessageParts; next?: NextStep; actions?: NextStep[];
}

interface Backfill {
  task_id: string; name?: string; state: string; since: string; until: string; timezone: string; again?: boolean;
  plan?: string; total: number; done: number; scheduled_time?: string; step?: string; stopped_by?: string;
  run?: TaskTime; waits_for?: TaskTime; message?: string; parts?: MessageParts; next?: NextStep; start_time: string;
  end_time?: string;
}

interface Queue {
  name: string; max_concurrent: number | null; max_per_second: number | null; paused: boolean; tasks: number;
  waiting: number; expected_end?: string; running: number; retrying?: number; failed: number; warnings?: string[];
}

interface TaskCallback {
  url: string; method: string; body?: unknown; text?: string; headers?: Record<string, string>; timeout: number;
  expect?: unknown; ok_status?: number[];
}

interface TaskRetry {
  max_attempts?: number; min_backoff?: number; max_backoff?: number; for?: number;
}

interface TaskAsync {
  timeout: number; heartbeat?: number; must_report?: boolean;
}

interface TaskLastRun {
  run_id: string | null; scheduled_time: string; start_time?: string | null; end_time?: string | null; attempt?: number;
  status: string; next_attempt_time?: string; repair?: string; waits_for?: TaskTime; dismissed?: boolean;
  in_doubt?: boolean; caution?: string; work?: string; work_detail?: string; missed?: number; missed_until?: string;
  outstanding_since?: string; cause?: string; url_changed?: boolean; http_status?: number | null; error?: string | null;
  error_kind?: string; error_text?: string; address?: string; answer?: string; warning?: string; node?: string | null;
  accept_time?: string; heartbeat_time?: string; progress?: number; message?: string; worker?: string; log?: string;
  log_url?: string; own_body?: boolean; after_run_id?: string;
}

interface TaskSlowdown {
  duration: number; usual: number;
}

interface Task {
  task_id: string; create_time: string; type: number; format: string; description: string; state: string;
  run_count: number; fail_count: number; next_run_time: string | null; due_time?: string; next_attempt_time?: string;
  revision?: string; callback: TaskCallback; name?: string; title?: string; set?: string; timezone?: string;
  misfire?: string; overlap?: string; deadline?: number; jitter?: number; start_at?: string; end_at?: string;
  max_runs?: number; calendar?: string; day_off?: string; working_days?: number[]; done_within?: number;
  only_latest?: boolean; in_order?: boolean; needs?: string[]; alert?: boolean; queue?: string; retry: TaskRetry;
  async?: TaskAsync; keep_runs?: number; tags?: Record<string, string>; paused?: boolean; paused_by?: string;
  pause_time?: string; pause_user?: string; pause_note?: string; paused_until?: string; queue_paused?: boolean;
  backfill?: Backfill; last_run: TaskLastRun | null; open_failure?: TaskLastRun; next_repair?: TaskTime;
  waits_for?: TaskTime; watched?: boolean; outstanding?: number; dismissed_until?: string; current_run?: TaskLastRun;
  predecessor?: string; predecessor_missing?: boolean; followers?: string[]; recent: string[]; slowdown?: TaskSlowdown;
  owner: string | null;
}

interface UpcomingRowSteps {
  time: string; runs: number;
}

interface UpcomingRow {
  task_id?: string; name?: string; title?: string; family?: string; match?: string; description?: string;
  timezone?: string; predecessor?: string; paused?: boolean; paused_until?: string; waits_for?: TaskTime;
  queue_paused?: boolean; frequent?: boolean; steps: UpcomingRowSteps[];
}

interface Run {
  task_id: string; name?: string; title?: string; family?: string; repaired?: boolean; type: number; url: string;
  queue?: string; run_id: string | null; scheduled_time: string; start_time?: string | null; end_time?: string | null;
  attempt?: number; status: string; next_attempt_time?: string; repair?: string; waits_for?: TaskTime;
  dismissed?: boolean; in_doubt?: boolean; caution?: string; work?: string; work_detail?: string; missed?: number;
  missed_until?: string; outstanding_since?: string; cause?: string; url_changed?: boolean; http_status?: number | null;
  error?: string | null; error_kind?: string; error_text?: string; address?: string; answer?: string; warning?: string;
  node?: string | null; accept_time?: string; heartbeat_time?: string; progress?: number; message?: string;
  worker?: string; log?: string; log_url?: string; own_body?: boolean; after_run_id?: string;
  earlier_attempts?: TaskLastRun[];
}

interface PastRun {
  task_id: string; name?: string; type: number; run_id: string | null; status: string; scheduled_time: string;
  repaired?: boolean; dismissed?: boolean; start_time: string | null; end_time: string | null; attempt: number;
  http_status: number | null; error: string | null; error_kind?: string; error_text?: string; work?: string;
  message?: string; worker?: string; url: string; queue?: string; node?: string; missed?: number; missed_until?: string;
  dismissed_until?: string; by?: string; user?: string; note?: string;
}

interface MemberMachine {
  cpu: number; memory_total: number; memory_available: number; disk_total: number; disk_free: number; load: number;
  process_memory: number;
}

interface MemberBackups {
  newest: string | null; error?: string;
}

interface Member {
  host: string; http_host: string | null; id: string; role: string; voter: boolean; term: number | null;
  commit_index: number | null; applied_index: number | null; lag: number | null; shards: number; up: boolean;
  since: string | null; version: string | null; clock_offset: number | null; clock_offset_error: number | null;
  machine: MemberMachine | null; drained?: boolean; not_ready?: string; stranger?: string; second_cluster?: string;
  settings_differ?: string[]; backups?: MemberBackups;
}

interface FindingCauses {
  error: string; error_kind: string; error_text?: string; endpoint?: string; count: number;
}

interface FindingShares {
  prefix: string | null; percent: number;
}

interface FindingTasks {
  task_id: string; name?: string; title?: string; detail?: string; since?: string;
}

interface Finding {
  kind: string; message?: string; parts?: MessageParts; next?: NextStep; actions?: NextStep[]; caused_by?: string;
  name?: string; family?: string; match?: string; type?: number; rest?: boolean; error?: string; error_text?: string;
  causes?: FindingCauses[]; other_causes?: number; answer?: string; without_alert?: boolean; sparing?: boolean;
  service_works?: boolean; catching_up?: boolean; url_changed?: boolean; paused_with_others?: boolean;
  pause_time?: string; running_out?: boolean; at_risk?: number; stalled?: boolean; queue?: string; peer?: string;
  endpoint?: string; detail?: string; percent?: number; shares?: FindingShares[]; seconds?: number;
  stops_tasks?: boolean; page?: string; since?: string; until?: string; expired?: boolean; count?: number;
  more?: boolean; tasks?: FindingTasks[]; waits_for?: TaskTime; run?: TaskTime; backfill?: Backfill;
}

interface CreateTaskAnswerChangesEffectTasksChanges {
  before?: string; after?: string; runs: number;
}

interface CreateTaskAnswerChangesEffectTasks {
  task_id: string; name?: string; paused?: boolean; runs_now?: string;
  changes: CreateTaskAnswerChangesEffectTasksChanges[]; more?: boolean;
}

interface CreateTaskAnswerChangesEffect {
  affected: number; runs_now?: number; not_checked?: number; tasks: CreateTaskAnswerChangesEffectTasks[];
}

interface CreateTaskAnswerChanges {
  kind: string; name: string; action: string; fields: string[]; before?: Record<string, unknown>;
  after?: Record<string, unknown>; next_run_before?: string; next_run_after?: string;
  effect?: CreateTaskAnswerChangesEffect;
}

interface CreateTaskAnswer {
  task_id: string; existing?: boolean; state?: string; replaced?: boolean; dry_run?: boolean;
  changes?: CreateTaskAnswerChanges[]; next_runs?: string[]; warnings?: string[];
}

interface CreateTasksAnswerResults {
  code: number; reason?: string; message?: string; field?: string; task_id?: string; existing?: boolean; state?: string;
  replaced?: boolean; warnings?: string[];
}

interface CreateTasksAnswer {
  results: CreateTasksAnswerResults[]; warnings?: string[];
}

interface UpdateTaskAnswer {
  task_id: string; running: boolean; run_id?: string; existing?: boolean; missed?: number; runs_now?: string;
  scheduled_time?: string; repair?: string; owed?: boolean; settled?: boolean; forgotten?: boolean; dismissed?: boolean;
  started?: number; remaining?: number; left_out?: number; plan?: string; preview?: PlanPreview; dry_run?: boolean;
  changes?: CreateTaskAnswerChanges[]; next_runs?: string[]; warnings?: string[];
}

interface ChangeTasksAnswerPauses {
  paused_by?: string; pause_user?: string; pause_note?: string; paused_until?: string; count?: number;
  pause_time?: string; plan?: string;
}

interface ChangeTasksAnswerLeftOut {
  reason: string; count: number;
}

interface ChangeTasksAnswerTasks {
  task_id: string; name?: string; reason?: string; message?: string; error?: string; missed?: number; runs_now?: string;
}

interface ChangeTasksAnswer {
  dry_run: boolean; changed: number; unchanged: number; refused: number; runs_now?: number;
  pauses?: ChangeTasksAnswerPauses[]; runs?: number; unknown?: number; left_out?: ChangeTasksAnswerLeftOut[];
  tasks: ChangeTasksAnswerTasks[]; errors: ChangeTasksAnswerTasks[]; task_ids?: string[]; plan?: string;
  preview?: PlanPreview; warnings?: string[];
}

interface QueryProgressAnswer {
  tasks?: number;
}

interface ApplyAnswerErrors {
  kind: string; index: number | null; name: string | null; field: string | null; code: number; reason?: string;
  message: string; duplicate_of?: number;
}

interface ApplyAnswer {
  dry_run: boolean; changes: CreateTaskAnswerChanges[]; unchanged: number; plan?: string; headers_ignored?: boolean;
  errors?: ApplyAnswerErrors[]; warnings?: string[];
}

interface DismissRunAnswerSteps {
  task_id: string; name?: string; dismissed: number; outstanding: number;
}

interface DismissRunAnswer {
  task_id: string; dismissed: number; outstanding: number; steps?: DismissRunAnswerSteps[]; plan?: string;
  preview?: PlanPreview; warnings?: string[];
}

interface BackfillAnswerSteps {
  task_id: string; name?: string; runs: number;
}

interface BackfillAnswer {
  task_id: string; dry_run: boolean; existing?: boolean; plan?: string; times: string[]; steps: BackfillAnswerSteps[];
  backfill?: Backfill; warnings?: string[];
}

interface RunFailedAnswerErrors {
  run_id: string; reason?: string; message: string;
}

interface RunFailedAnswer {
  started: number; existing: number; settled?: number; refused: number; complete: boolean;
  errors: RunFailedAnswerErrors[]; plan?: string; preview?: PlanPreview; warnings?: string[];
}

interface ReportRunAnswer {
  stop: boolean; warnings?: string[];
}

interface DeleteQueueAnswer {
  name: string;
}

interface ListQueuesAnswer {
  queues: Queue[];
}

interface SetCalendarAnswerUsedBy {
  task_id: string; name: string | null;
}

interface SetCalendarAnswer {
  name: string; weekdays: string[]; off: string[]; on: string[]; through: string | null; tasks: number;
  used_by: SetCalendarAnswerUsedBy[]; effect?: CreateTaskAnswerChangesEffect; warnings?: string[];
}

interface ReadHolidaysAnswerFilesGroups {
  kinds: string; text: string; meaning: string; days: number; dates: string[];
}

interface ReadHolidaysAnswerFiles {
  needs_review: boolean; groups: ReadHolidaysAnswerFilesGroups[];
}

interface ReadHolidaysAnswerCalendar {
  off: string[]; on: string[]; through: string | null;
}

interface ReadHolidaysAnswer {
  files: ReadHolidaysAnswerFiles[]; errors: string[]; calendar?: ReadHolidaysAnswerCalendar; warnings?: string[];
}

interface ListCalendarsAnswer {
  calendars: SetCalendarAnswer[];
}

interface ListTasksAnswer {
  tasks: Task[]; next_cursor: string | null; complete?: boolean;
}

interface ListFamiliesAnswerFamilies {
  family: string; match?: string; tasks: number; states: Record<string, number>; failing: number; retrying?: number;
  next_run_time: string | null; error?: string; error_text?: string; causes?: FindingCauses[]; other_causes?: number;
  task_id?: string; name?: string;
}

interface ListFamiliesAnswer {
  families: ListFamiliesAnswerFamilies[]; other_tasks: number;
}

interface ListUpcomingAnswer {
  tasks: UpcomingRow[]; families: UpcomingRow[]; more: boolean;
}

interface ListRunsAnswer {
  runs: Run[]; complete: boolean; next_cursor: string | null;
}

interface ListHistoryAnswer {
  runs: PastRun[]; complete: boolean; complete_since: string | null; unfinished?: boolean; next_cursor: string | null;
  warnings?: string[];
}

interface ListChangesAnswerChanges {
  time: string; action: string; kind: string; name?: string; task_id?: string; run_id?: string; scheduled_time?: string;
  until?: string; count?: number; name_prefix?: string; debts?: number; by: string; user?: string; note?: string;
  fields?: string[]; before?: Record<string, unknown>; after?: Record<string, unknown>;
}

interface ListChangesAnswer {
  changes: ListChangesAnswerChanges[]; next_cursor: string | null; complete: boolean;
}

interface PreviewScheduleAnswerReadings {
  dialect: string; format: string; description: string;
}

interface PreviewScheduleAnswerDaysOff {
  date: string; moved_to: string | null;
}

interface PreviewScheduleAnswer {
  times: string[]; local_times: string[]; timezone: string; description: string;
  readings?: PreviewScheduleAnswerReadings[]; days_off?: PreviewScheduleAnswerDaysOff[]; warnings?: string[];
}

interface ImportAnswerErrors {
  line: number; code: number; reason?: string; message: string; field?: string; replaceable?: boolean;
  unsettled?: number;
}

interface ImportAnswerOverdueTasks {
  task_id: string; name?: string; scheduled_time: string;
}

interface ImportAnswerReplacedTasks {
  name: string; task_id: string; replaced_task_id: string; differs?: boolean; runs: number; settled: string[];
  failed: string[];
}

interface ImportAnswerOthers {
  kind: string; created: number; unchanged: number;
}

interface ImportAnswer {
  dry_run: boolean; lines: number; created: number; unchanged: number; finished: number; failed: number;
  errors: ImportAnswerErrors[]; stop?: ImportAnswerErrors; overdue: number; overdue_tasks: ImportAnswerOverdueTasks[];
  overdue_at_resume?: number; overdue_tasks_at_resume?: ImportAnswerOverdueTasks[]; one_time: number; replaced?: number;
  replaced_tasks?: ImportAnswerReplacedTasks[]; others?: ImportAnswerOthers[]; warnings?: string[];
}

interface ClusterAnswerBrokenLinks {
  from: string; to: string; error: string;
}

interface ClusterAnswer {
  cluster_id?: string; leader: string | null; term: number; self: string; cluster_version: string; members: Member[];
  can_lose?: number; broken_links?: ClusterAnswerBrokenLinks[];
}

interface AddPeerAnswer {
  host: string; warnings?: string[];
}

interface AcceptLossAnswer {
  cluster: string;
}

interface StatsAnswerTasks {
  scheduled: number; running: number; paused: number; completed: number; failed: number; expired: number;
  created: number; deleted: number;
}

interface StatsAnswerRuns {
  ok: number; failed: number; skipped: number; cancelled: number; retries: number; reclaims: number;
}

interface StatsAnswerFailing {
  tasks: number; since: string | null;
}

interface StatsAnswerOutstanding {
  runs: number; tasks: number;
}

interface StatsAnswerRates {
  seconds: number; created: number; deleted: number; ok: number; failed: number; skipped: number; retries: number;
}

interface StatsAnswer {
  tasks: StatsAnswerTasks; runs: StatsAnswerRuns; failing: StatsAnswerFailing; outstanding: StatsAnswerOutstanding;
  predecessor_missing?: number; rates: StatsAnswerRates | null; node: string; leader: string | null; term: number;
  members: number; uptime: number; version: string;
}

interface StatusAnswer {
  ok: boolean; problems: Finding[]; notices: Finding[];
}

interface TimelineAnswerSteps {
  time: string; ok?: number; failed?: number; skipped?: number; running?: number; retrying?: number; late?: number;
  overdue?: number; due?: number;
}

interface TimelineAnswer {
  now: string; steps: TimelineAnswerSteps[]; complete?: boolean;
}

interface TargetsAnswerTargets {
  target: string; runs: number; failed: number; p50: number; p99: number; last_error: string | null;
  failing_since: string | null;
}

interface TargetsAnswerEndpoints {
  endpoint: string; state: string; rate: number; requests: number; failed: number; p50: number | null;
  p99: number | null; last_time: string | null; error?: string; error_text?: string; waiting: number;
  waiting_since?: string;
}

interface TargetsAnswer {
  targets: TargetsAnswerTargets[]; endpoints: TargetsAnswerEndpoints[];
}

interface TestCallbackAnswerNodes {
  host: string; status: string; http_status: number | null; error: string | null; error_text?: string; duration: number;
  answer: string | null; warning?: string;
}

interface TestCallbackAnswer {
  nodes?: TestCallbackAnswerNodes[]; status: string; http_status: number | null; error: string | null;
  error_text?: string; duration: number; answer: string | null; warning?: string;
}

interface ListAlertsAnswerIncidents {
  kind: string; name: string | null; title?: string; family?: string; match?: string; since: string;
  detail: string | null; detail_text?: string; task_id?: string; run_id?: string; failed_runs?: number;
  outstanding?: number;
}

interface ListAlertsAnswerHeldBack {
  task_id: string; name?: string; title?: string; since: string;
}

interface ListAlertsAnswerMessages {
  time: string; address: string | null; title: string; status: string; error: string | null; error_text?: string;
}

interface ListAlertsAnswer {
  addresses: string[]; revision: string; incidents: ListAlertsAnswerIncidents[]; more: number;
  held_back?: ListAlertsAnswerHeldBack[]; messages: ListAlertsAnswerMessages[];
}

interface TestAlertAnswerResults {
  address: string; status: string; http_status: number | null; error: string | null; error_text?: string;
  duration: number; answer: string | null; warning?: string;
}

interface TestAlertAnswer {
  results: TestAlertAnswerResults[];
}

interface WhoamiAnswer {
  role: string; keys: boolean; prefix?: string; label?: string; name?: string; cluster_id?: string; cut_off?: string;
}

interface Answers {
  createTask: CreateTaskAnswer; createTasks: CreateTasksAnswer; updateTask: UpdateTaskAnswer;
  deleteTask: UpdateTaskAnswer; pauseTask: UpdateTaskAnswer; resumeTask: UpdateTaskAnswer;
  changeTasks: ChangeTasksAnswer; queryProgress: QueryProgressAnswer; apply: ApplyAnswer; runTask: UpdateTaskAnswer;
  retryRun: UpdateTaskAnswer; dismissRun: DismissRunAnswer; backfill: BackfillAnswer; runFailed: RunFailedAnswer;
  reportRun: ReportRunAnswer; cancelRun: UpdateTaskAnswer; setQueue: Queue; deleteQueue: DeleteQueueAnswer;
  listQueues: ListQueuesAnswer; setCalendar: SetCalendarAnswer; readHolidays: ReadHolidaysAnswer;
  deleteCalendar: DeleteQueueAnswer; listCalendars: ListCalendarsAnswer; queryTask: Task; listTasks: ListTasksAnswer;
  listFamilies: ListFamiliesAnswer; listUpcoming: ListUpcomingAnswer; listRuns: ListRunsAnswer;
  listHistory: ListHistoryAnswer; listChanges: ListChangesAnswer; previewSchedule: PreviewScheduleAnswer;
  import: ImportAnswer; cluster: ClusterAnswer; addPeer: AddPeerAnswer; removePeer: AddPeerAnswer;
  drainPeer: AddPeerAnswer; acceptLoss: AcceptLossAnswer; transferLeader: AddPeerAnswer; stats: StatsAnswer;
  status: StatusAnswer; timeline: TimelineAnswer; targets: TargetsAnswer; testCallback: TestCallbackAnswer;
  listAlerts: ListAlertsAnswer; testAlert: TestAlertAnswer; whoami: WhoamiAnswer;
}
