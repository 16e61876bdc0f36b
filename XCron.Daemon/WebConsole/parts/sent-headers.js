// The headers that xcron has added to a request, so that a person can find it in the log of the service. The node keeps
// no copy of a request, so these are the headers that follow from the run. CallbackRequest.cs writes the real ones.

/** @param {bigint} value */
const wrap = value => BigInt.asUintN(64, value);

/** The finalizer of SplitMix64. @param {bigint} value */
function mix(value) {
  const first = wrap(value + 0x9E3779B97F4A7C15n);
  const second = wrap((first ^ first >> 30n) * 0xBF58476D1CE4E5B9n);
  const third = wrap((second ^ second >> 27n) * 0x94D049BB133111EBn);
  return third ^ third >> 31n;
}

/** The trace id in the header traceparent, computed as in RunTrace.cs. @param {string} runId */
export function traceIdOf(runId) {
  const [task, sequence] = runId.split('-').map(BigInt);
  const middle = sequence ^ mix(task);
  const high = task ^ mix(middle);
  const low = middle ^ mix(high);
  return [high, low].map(half => half.toString(16).padStart(16, '0')).join('');
}

/** Whether xcron has sent its own traceparent, and not one of the task. @param {Task | null} task */
export const sendsOwnTrace = task =>
  !Object.keys(task?.callback.headers ?? {}).some(name => name.toLowerCase() === 'traceparent');

/** Those of the last attempt, one on each line. @param {Run} run */
export const headersOf = run => Object.entries({
  'X-Xcron-Task-Id': run.task_id,
  'X-Xcron-Task-Name': run.name,
  'X-Xcron-Run-Id': run.run_id,
  'X-Xcron-Scheduled-Time': Number(run.scheduled_time).toFixed(3).replace('.000', ''),
  'X-Xcron-Attempt': run.attempt,
  'X-Xcron-After-Run-Id': run.after_run_id,
  'webhook-id': run.run_id,
}).filter(([, value]) => value).map(([name, value]) => `${name}: ${value}`).join('\n');
