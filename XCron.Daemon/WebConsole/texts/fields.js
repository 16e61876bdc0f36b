// The labels and hints of fields, named as in the API. They are loaded with the first page that has a form.

import { language } from '../core/language.js';

/** @type {Record<string, { label: string, hint?: string }>} */
const english = {
  format: { label: 'Schedule', hint: 'As in crontab: minute, hour, day, month, weekday. Join several with ;' },
  timezone: { label: 'Time zone' },
  when: { label: 'Time' },
  after: { label: 'Name of the task before it' },
  outcome: { label: 'Run when that task' },
  calendar: { label: 'Calendar' },
  day_off: { label: 'On a day off' },
  working_days: { label: 'Only these working days', hint: 'Of each month: 1 is the first, -1 the last' },
  url: { label: 'URL to call' },
  body: { label: 'Body', hint: 'A JSON object or array, sent exactly as written' },
  text: { label: 'Body', hint: 'Sent exactly as written. For a form or XML, set the header Content-Type' },
  ok_status: { label: 'Other statuses of success' },
  expect: {
    label: 'Expected response',
    hint: 'Values that it must have, such as {"code": 0}, or its whole text, such as OK. Any other is a failure',
  },
  job_timeout: {
    label: 'Time limit of a long job', hint: 'Such as 2h. The service responds with 202 and reports the outcome later',
  },
  heartbeat: { label: 'Longest silence', hint: 'The attempt fails if no report comes for this long' },
  must_report: {
    label: 'A long job succeeds by',
    hint: 'By default only a report, unless you set other statuses or an expected response',
  },
  done_within: {
    label: 'Done within',
    hint: 'After the time of a run, such as 5h or 90m. A run that has not succeeded by then is outstanding',
  },
  in_order: { label: 'Keep trying, and hold back later runs' },
  needs: { label: 'Needs', hint: 'Up to 16 tasks. A run waits until their runs up to its own are resolved' },
  keep_runs: { label: 'Runs to keep', hint: 'Older runs are forgotten' },
  paused: { label: 'Starts as' },
  name: { label: 'Name', hint: 'If you leave it empty, xcron makes one up. It keeps a task from being doubled.' },
  title: { label: 'Title', hint: 'Optional. For people, in any language' },
  method: { label: 'Method' },
  headers: { label: 'Headers', hint: 'One per line, such as X-Shop: 7' },
  timeout: {
    label: 'Timeout',
    hint: 'For each attempt. By default 2m for a one-time task, 10m for a periodic one, and 30s for a long job',
  },
  retry_for: {
    label: 'How long should xcron keep trying?',
    hint: 'By default 1h. The retries also end when the next run is due. To count attempts, leave it empty',
  },
  max_attempts: { label: 'Attempts', hint: 'In place of a time. The first one counts. With only a wait, it is 5' },
  min_backoff: { label: 'First wait', hint: 'Before the second attempt; doubles each time. By default 1s' },
  max_backoff: { label: 'Longest wait', hint: 'By default 5m' },
  deadline: { label: 'Latest start', hint: 'After the time of a run, such as 10m. Later runs are skipped' },
  jitter: { label: 'Spread', hint: 'Delays runs by up to this long, so that they do not all start at once' },
  misfire: { label: 'Late runs', hint: 'Runs that were due while the cluster was down or the task was paused' },
  overlap: { label: 'If the last run is still going' },
  start_at: { label: 'Not before' },
  end_at: { label: 'Not after' },
  max_runs: { label: 'Number of runs', hint: 'The task is completed after this many' },
  tags: { label: 'Tags', hint: 'One per line' },
  alert: { label: 'Alerts', hint: 'Recipients are set in the configuration' },
  queue: { label: 'Queue', hint: 'Its limits apply to this task' },
  calendar_name: { label: 'Name' },
  through: { label: 'Known through' },
  queue_name: { label: 'Name' },
  max_per_second: { label: 'Callbacks per second', hint: 'Empty for no limit' },
  max_concurrent: { label: 'Callbacks at once', hint: 'Empty for no limit' },
};

/** @type {typeof english} */
const chinese = {
  format: { label: '调度', hint: '与 crontab 相同：分、时、日、月、星期。多个表达式用 ; 连接' },
  timezone: { label: '时区' },
  when: { label: '时间' },
  after: { label: '前置任务的名称' },
  outcome: { label: '当该任务' },
  calendar: { label: '日历' },
  day_off: { label: '遇到休息日' },
  working_days: { label: '仅限每月的这些工作日', hint: '1 是第一个，-1 是最后一个' },
  url: { label: '要调用的 URL' },
  body: { label: '请求体', hint: 'JSON 对象或数组，按原样发送' },
  text: { label: '请求体', hint: '按原样发送。表单或 XML 请设置请求头 Content-Type' },
  ok_status: { label: '其他表示成功的状态码' },
  expect: { label: '预期的响应', hint: '必须包含的值，例如 {"code": 0}；或完整的文本，例如 OK。不符合就算失败' },
  job_timeout: { label: '长任务的时限', hint: '例如 2小时。服务先返回 202，之后再上报结果' },
  heartbeat: { label: '心跳的最长间隔', hint: '超过这么久没有上报，这次尝试就算失败' },
  must_report: { label: '长任务成功的依据', hint: '默认仅限上报，除非设置了其他状态码或预期的响应' },
  done_within: { label: '完成时限', hint: '从计划时间算起，例如 5小时 或 90分钟。到时仍未成功，这次执行即为逾期' },
  in_order: { label: '一直重试，之后的执行等待' },
  needs: { label: '依赖的任务', hint: '最多 16 个。它们在本次及之前的执行都已完成或忽略，才开始执行' },
  keep_runs: { label: '保留的执行记录', hint: '条。更早的不再保留' },
  paused: { label: '创建后的状态' },
  name: { label: '名称', hint: '不填时自动生成。以同一名称重复创建同一任务，只会有一个。' },
  title: { label: '标题', hint: '可不填。给人看的名称，可以用任何语言' },
  method: { label: '请求方法' },
  headers: { label: '请求头', hint: '每行一个，例如 X-Shop: 7' },
  timeout: { label: '超时', hint: '每次尝试的时限。一次性任务默认为 2分钟，周期任务为 10分钟，长任务为 30秒' },
  retry_for: { label: 'xcron 应该持续尝试多久？', hint: '默认为 1小时。下一次执行到期时，重试也会结束。要按次数重试，请留空' },
  max_attempts: { label: '尝试次数', hint: '代替持续尝试的时长，包括第一次。只填写等待时长时为 5' },
  min_backoff: { label: '首次等待', hint: '第二次尝试前等待的时长，默认为 1秒，之后每次加倍' },
  max_backoff: { label: '最长等待', hint: '默认为 5分钟' },
  deadline: { label: '最晚开始', hint: '从计划时间算起，例如 10分钟，超过就跳过这次执行' },
  jitter: { label: '错开', hint: '执行时间最多推后的时长，避免同时开始' },
  misfire: { label: '迟到的执行', hint: '集群停机或任务暂停期间到期的执行' },
  overlap: { label: '上次执行未结束时' },
  start_at: { label: '不早于' },
  end_at: { label: '不晚于' },
  max_runs: { label: '执行次数', hint: '达到后任务完成' },
  tags: { label: '标签', hint: '每行一个' },
  alert: { label: '告警', hint: '告警发往哪里，由配置决定' },
  queue: { label: '队列', hint: '此任务的回调受该队列的限制' },
  calendar_name: { label: '名称' },
  through: { label: '有效期至' },
  queue_name: { label: '名称' },
  max_per_second: { label: '每秒回调数', hint: '不填则不限制' },
  max_concurrent: { label: '同时进行的回调数', hint: '不填则不限制' },
};

export const fields = language === 'zh' ? chinese : english;

const englishMistakes = {
  /** Within a sentence. @param {string} before A space, or none. @param {string} label @param {string} after */
  label: (before, label, after) => `${before}“${label}”${after}`,
  missing: 'Fill in this field.',
  incomplete: 'This is not a complete number or date.',
  body: 'The body cannot be read. Check its brackets, quotes and commas, or choose “Text”.',
  expect: 'The expected response cannot be read. Check its brackets, quotes and commas.',
  twice: (name = '') => `“${name}” is there twice. Keep one line for it.`,
  pairs: 'Write each line as “name: value”.',
};

/** @type {typeof englishMistakes} */
const chineseMistakes = {
  label: (_, label) => `“${label}”`,
  missing: '请填写此项。',
  incomplete: '数字或日期不完整。',
  body: '无法识别请求体。请检查括号、引号和逗号，或改选“文本”。',
  expect: '无法识别预期的响应。请检查括号、引号和逗号。',
  twice: name => `“${name}”出现了两次，请只保留一行。`,
  pairs: '每行请写成“名称: 值”，使用半角冒号。',
};

export const mistakes = language === 'zh' ? chineseMistakes : englishMistakes;
