// The console's own words for the refusals of the API, by their reason. They are loaded with the first refusal.

import { language } from '../core/language.js';

const english = {
  reasons: {
    extra_required: 'This task has yet to run at its own time, so another run would do its work twice. To run it '
      + 'now, edit its time.',
    run_in_progress: 'A run of this task has not ended. If it waits for a retry, “Try now” sends that at once. '
      + '“Cancel run” ends it.',
    run_ended: 'This run has already ended.',
    run_not_found: 'xcron no longer knows this run. Open its task, and choose “Send a skipped run”.',
    run_in_doubt: 'xcron does not know whether the work was done. Check your service, and then retry this run alone.',
    time_settled: 'This run needs no retry, or xcron has forgotten it. Nothing was sent.',
    earlier_time_open: 'This task runs in order, and an earlier run or step has not succeeded. Retry or dismiss that '
      + 'one first. The page of the task shows it.',
    body_forgotten: 'This run had its own body, which xcron no longer has. Choose “Run now”, and enter that body.',
    skip_required: 'This run has had no attempt. Dismiss it on the page of its task, which asks whether to skip it.',
    in_use: 'Tasks still use it, perhaps finished ones. Edit or delete them first.',
    concurrent_change: 'Somebody has changed this meanwhile. Check it, and try again.',
    not_written: 'This node has no contact with a majority of its cluster. Nothing was changed.',
    outcome_unknown: 'The cluster has not confirmed the change. Check whether it was made before you try again.',
    partly_written: 'Only a part was changed. Check the result, and do the same again for the rest.',
  },
  options: { in_order: 'Each time, in order', only_latest: 'Only the latest' },
  noKey: 'Your key is no longer accepted. Sign in again.',
  keyTitle: 'Sign in again',
  keyLoss: 'What you have typed on this page is kept.',
  key: 'API key',
};

/** @type {typeof english} */
const chinese = {
  reasons: {
    extra_required: '这个任务还会按时执行，现在再执行会把同一件事做两遍。要立即执行，请编辑它的时间。',
    run_in_progress: '这个任务有一次执行尚未结束。如果它在等待重试，可以“立即尝试”；也可以“取消执行”。',
    run_ended: '这次执行已经结束。',
    run_not_found: 'xcron 已不再保留这次执行。请打开任务，补发这次执行。',
    run_in_doubt: '无法确定这次执行是否已完成。请先向服务核实，再单独重试它。',
    time_settled: '这次执行不需要重试，或已不再保留，没有发送。',
    earlier_time_open: '任务按顺序执行，而之前的执行或步骤尚未成功。请先在任务页面重试或忽略它。',
    body_forgotten: '这次执行自带的请求体已不再保留。请选择“立即执行”，并填入原来的请求体。',
    skip_required: '这次执行还没有尝试过。请在任务页面忽略它，页面会询问是否跳过。',
    in_use: '仍有任务在使用它，可能是已结束的任务。请先修改或删除这些任务。',
    concurrent_change: '有人在此期间做了修改。请核对后重试。',
    not_written: '此节点与集群的多数节点失去了联系，没有做任何修改。',
    outcome_unknown: '集群没有确认这次修改。重试之前，请先检查它是否已经生效。',
    partly_written: '只完成了一部分。请检查结果，再对其余部分操作一次。',
  },
  options: { in_order: '按顺序执行', only_latest: '只要求最近一次' },
  noKey: '你的密钥已失效，请重新登录。',
  keyTitle: '重新登录',
  keyLoss: '你在此页面填写的内容会保留。',
  key: 'API 密钥',
};

export const words = language === 'zh' ? chinese : english;
