// What the search, the list of keys and the choice of the time zone say. Every page has them.

import { language } from '../core/language.js';

const english = {
  search: 'Search',
  searchFor: 'Find a task, a run id or a page',
  results: 'Results',
  page: 'Page',
  task: 'Task',
  run: 'Run',
  allTasks: (typed = '') => `All tasks with “${typed}”, also past ones`,
  allRuns: (typed = '') => `All runs with “${typed}”`,
  noAnswer: 'The node did not respond, so no task was found.',
  searchKeys: '↑ ↓ selects, Enter opens. On any page, ? lists the keys.',
  cutOff: {
    no_majority: 'This node has no contact with a majority of its cluster. What you see may be out of date.',
    removed: 'This node was removed from its cluster. What you see is out of date. Open the console of another node.',
  },
  lockedOut: 'Your key is no longer accepted. What you see may be out of date.',
  signIn: 'Sign in',
  unloaded: 'This page cannot be opened, because the node is not responding. It opens when the node is back.',
  keys: 'Keys',
  filterKey: 'Search in the open list',
  closeKey: 'Close a dialog or a menu',
  listKey: 'List these keys',
  zoneOfReader: (zone = '') => `Times in ${zone}`,
  zoneOfTask: (zone = '') => `Times in ${zone}, the zone of this task`,
  zoneOfBrowser: (zone = '') => `${zone} (this browser)`,
  yourZone: 'Your time zone',
  zoneRule: 'Lists and one-time tasks show their times in your zone. A repeating task and its runs use the zone of ' +
    'that task. Your choice changes no schedule.',
  zoneLabel: 'Zone',
  useZone: 'Use this zone',
};

/** @type {typeof english} */
const chinese = {
  search: '搜索',
  searchFor: '查找任务、执行 ID 或页面',
  results: '结果',
  page: '页面',
  task: '任务',
  run: '执行',
  allTasks: typed => `包含“${typed}”的所有任务，含历史记录`,
  allRuns: typed => `包含“${typed}”的所有执行`,
  noAnswer: '节点没有响应，因此未能查找任务。',
  searchKeys: '↑ ↓ 选择，Enter 打开。在任意页面按 ? 查看快捷键。',
  cutOff: {
    no_majority: '此节点与集群的多数节点失去了联系，显示的内容可能已过时。',
    removed: '此节点已被移出集群，显示的内容已过时。请打开其他节点的控制台。',
  },
  lockedOut: '你的密钥已失效，显示的内容可能已过时。',
  signIn: '登录',
  unloaded: '节点没有响应，无法打开此页面。节点恢复后会自动打开。',
  keys: '快捷键',
  filterKey: '在当前列表中搜索',
  closeKey: '关闭对话框或菜单',
  listKey: '查看这些快捷键',
  zoneOfReader: zone => `时间按 ${zone} 显示`,
  zoneOfTask: zone => `时间按该任务的时区 ${zone} 显示`,
  zoneOfBrowser: zone => `${zone}（本浏览器）`,
  yourZone: '你的时区',
  zoneRule: '列表和一次性任务按你的时区显示时间。周期任务及其执行按该任务的时区显示。你的选择不会改变任何调度。',
  zoneLabel: '时区',
  useZone: '使用此时区',
};

export const words = language === 'zh' ? chinese : english;
