/** What tasks, nodes and updates are in, in the few kinds that people look for. */
import { cluster, tasksOf, tasksOn } from './cluster.js';

/** In the order of interest; each has a shape of its own in the style sheet. */
export const Kinds = ['failed', 'unknown', 'waiting', 'starting', 'running', 'stopping', 'ended'];

const Ended = new Set(['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned']);
const Bad = new Set(['failed', 'rejected', 'orphaned']);
const Unwanted = new Set(['shutdown', 'remove', 'orphaned']);

export const isOver = task => Ended.has(task.State);

export const isBad = task => Bad.has(task.State);

export const isWanted = task => !Unwanted.has(task.Desired);

const isUnscheduled = task => task.State === 'new' || task.State === 'pending';

/** Whether the node reports on its tasks. Without a quorum, no leader marks a dead node as down. */
const isReporting = node => node?.Status.State === 'ready' && !(cluster.lacksQuorum && isFailedManager(node));

export function kindOf(task) {
    if (isBad(task)) return 'failed';
    if (isOver(task)) return 'ended';
    if (isUnscheduled(task)) return isWanted(task) ? 'waiting' : 'stopping';
    if (!isReporting(cluster.nodes.get(task.NodeID))) return 'unknown';
    if (!isWanted(task)) return 'stopping';
    return task.State === 'running' ? 'running' : 'starting';
}

/** The state to show. The stored one is only the node's last report. */
export function stateOfTask(task) {
    const kind = kindOf(task);
    return kind === 'unknown' || kind === 'stopping' ? kind : task.State;
}

/** Failures that are older, of what runs again, are history: in milliseconds. */
export const Recent = 10 * 60_000;

/** The last task that failed in each place, and whether it is open: nothing runs there in its stead. */
export function lastFailures(tasks) {
    const newest = new Map();
    const alive = new Set();
    for (const task of tasks) {
        if (isBad(task)) {
            if (!(newest.get(task.place)?.time > task.time)) newest.set(task.place, task);
        } else if (kindOf(task) === 'running' || (task.State === 'complete' && isWanted(task))) alive.add(task.place);
    }
    return [...newest].map(([place, task]) => ({ task, isOpen: !alive.has(place) }));
}

export const roleOf = task => (task.Primary ? 'primary' : '');

/** What a task says of itself, or why it says nothing. */
export function reasonOf(task) {
    if (kindOf(task) !== 'unknown') return task.Error || task.Message || '';
    const node = cluster.nodes.get(task.NodeID);
    const state = node?.Status.State === 'down' ? 'is down' : node ? 'is not reporting' : 'was removed';
    return `Node ${nodeNameOf(task.NodeID)} ${state}. Last reported state: ${task.State}`;
}

export const nodeName = node => node?.Spec.Name || node?.Description.Hostname || node?.ID || '';

export const nodeNameOf = id => (id ? nodeName(cluster.nodes.get(id)) || id : '');

/** ready, or what keeps new tasks away. */
export function stateOfNode(node) {
    if (node.Status.State !== 'ready') return node.Status.State;
    return { drain: 'drained', pause: 'paused' }[node.Spec.Availability] ?? 'ready';
}

/** The node runs tasks, but does not count for the quorum, as when its disk hangs. */
export const isFailedManager = node =>
    node.Status.State === 'ready' && node.ManagerStatus?.Reachability === 'unreachable';

/** A manager without a quorum may still name the last leader that it knew. */
export function roleOfNode({ ManagerStatus: manager }) {
    if (!manager) return 'worker';
    return manager.Leader && !cluster.lacksQuorum ? 'leader' : 'manager';
}

/** The node's tasks in this namespace, and the number of those in others. */
export function taskCountsOf(node) {
    const all = cluster.reserved.get(node.ID)?.Tasks ?? 0;
    const own = [...tasksOn(node.ID)].filter(task => !isOver(task) && !isUnscheduled(task)).length;
    return { own, others: Math.max(0, all - own) };
}

export function modeOf(service) {
    const mode = service.Spec.Mode ?? {};
    return mode.Global ? 'global' : mode.GlobalJob ? 'global job' : mode.ReplicatedJob ? 'job' : 'replicated';
}

export const isJob = service => modeOf(service).endsWith('job');

export const isAutoscaled = service =>
    modeOf(service) === 'replicated' && Boolean(service.Spec.Labels?.['swarmnet.autoscale']);

export const stackOf = service => service.Spec.Labels?.['com.docker.stack.namespace'] ?? '';

/** An update that goes on, waits or failed; null when there is nothing to say. */
export function updateOf(service) {
    const status = service.UpdateStatus;
    const words = {
        updating: 'updating',
        paused: status?.Canary ? 'waiting for promotion' : 'update paused',
        rollback_started: 'rolling back',
        rollback_paused: 'rollback paused',
        rollback_completed: 'rolled back',
    }[status?.State];
    return words ? { words, state: status.State, message: status.Message ?? '', canary: status.Canary ?? 0 } : null;
}

/** How many tasks already run what the service is to be. */
export function progressOf(service) {
    let done = 0;
    for (const task of tasksOf(service.ID))
        if (task.Revision === service.TemplateRevision && kindOf(task) === 'running') done++;
    return { done, all: Math.max(done, service.ServiceStatus?.DesiredTasks ?? 0) };
}

/** More than what is wanted may run for a moment. The server also counts tasks on nodes that are not reporting. */
export function countOf(service) {
    const { DesiredTasks: wanted = 0, CompletedTasks: completed = 0 } = service.ServiceStatus ?? {};
    const tasks = [...tasksOf(service.ID)].filter(isWanted);
    const places = kind => new Set(tasks.filter(task => kindOf(task) === kind).map(task => task.place)).size;
    const running = Math.min(places('running'), service.ServiceStatus?.RunningTasks ?? 0);
    return { running, unknown: places('unknown'), wanted, completed };
}
