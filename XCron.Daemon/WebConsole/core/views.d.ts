// Names for parts of the answers, and what the console collects from several calls. Types for tsc, like answers.d.ts.

/** A run within a task lacks the fields of its task. */
type OwnRun = NonNullable<Task['last_run']>;
type Slot = Answers['timeline']['steps'][number];
type Endpoint = Answers['targets']['endpoints'][number];
type Machine = NonNullable<Member['machine']>;
type Calendar = Answers['listCalendars']['calendars'][number];
type CalendarEffect = NonNullable<Answers['setCalendar']['effect']>;
type RunChange = CalendarEffect['tasks'][number]['changes'][number];
type Change = Answers['listChanges']['changes'][number];
type DayOff = NonNullable<Answers['previewSchedule']['days_off']>[number];
type Reading = NonNullable<Answers['previewSchedule']['readings']>[number];
type Cluster = Answers['cluster'];
type FoundTask = NonNullable<Finding['tasks']>[number];
type Stats = Answers['stats'];
type Message = Answers['listAlerts']['messages'][number];

/** A task of a chain with its last run for one scheduled time. */
interface Step {
  task: Task;
  run: Run | undefined;
  isForgotten: boolean;
  followers: Step[];
}

/** A row of the grid. */
interface GridRow {
  /** Times on days without a run. Only the first task of a chain has any. */
  gaps: string[];
  task: Task;
  /** The first task of its chain. */
  head: Task;
  /** Of several rows for one time, the first counts. */
  runs: Run[];
  isComplete: boolean;
}

/** These are loaded like calls. */
interface Answers {
  chain: { first: Step, time: string | undefined, times: string[], isCut: boolean };
  runAt: { unix: string, run: Run | undefined, isForgotten: boolean, waits?: boolean };
  grid: { rows: GridRow[], unknown: string[], isCut: boolean };
}
