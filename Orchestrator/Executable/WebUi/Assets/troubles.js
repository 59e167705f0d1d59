/** All that waits or fails, what matters most first. */
import { ageOf, cluster, kept, tasksOf } from './cluster.js';
import { now } from './server.js';
import { Recent, isBad, isJob, isWanted, kindOf, lastFailures, nodeName, reasonOf, updateOf } from './states.js';

/** A task that gets ready for longer has something to tell. */
const LongStart = 15_000;

/**
 * @returns items {key, kind: 'node' | 'failing' | 'waiting' | 'held' | 'update' | 'job', service, node, tasks, since,
 *   reason}
 */
export const troubles = kept(() => {
    const found = [...nodeTroubles()];
    for (const service of cluster.services.values()) found.push(...serviceTroubles(service));
    const order = ['node', 'failing', 'job', 'update', 'waiting', 'held'];
    return found.sort((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind) || a.since - b.since);
});

function* nodeTroubles() {
    for (const node of cluster.nodes.values()) {
        const manager = node.ManagerStatus;
        if (node.Status.State !== 'ready')
            yield {
                key: `node ${node.ID}`,
                kind: 'node',
                node,
                since: Date.parse(node.UpdatedAt),
                title: `is ${node.Status.State}`,
                reason: node.Status.Message || manager?.Problem || 'The node is not responding to the managers.',
            };
        else if (manager && manager.Reachability !== 'reachable')
            yield {
                key: `node ${node.ID}`,
                kind: 'node',
                node,
                since: Date.parse(node.UpdatedAt),
                title: 'cannot be reached as a manager',
                reason: manager.Problem || `${nodeName(node)} is not responding to the other managers.`,
            };
        const engine = node.Description.Engine?.Labels ?? {};
        for (const name of ['swarmnet.runtime-error', 'swarmnet.network-error'])
            if (engine[name])
                yield {
                    key: `${name} ${node.ID}`,
                    kind: 'node',
                    node,
                    since: Date.parse(node.UpdatedAt),
                    title: name.includes('runtime') ? 'cannot run tasks' : 'cannot set up networks',
                    reason: engine[name],
                };
    }
}

function* serviceTroubles(service) {
    const waiting = [];
    const held = [];
    let recent = 0;
    let last = null;
    let loop = null;
    // The failures of a revision that was replaced say nothing about the service.
    const revisions = new Set([service.TemplateRevision]);
    for (const task of tasksOf(service.ID)) if (isWanted(task)) revisions.add(task.Revision);
    const current = [...tasksOf(service.ID)].filter(task => revisions.has(task.Revision));
    for (const task of tasksOf(service.ID)) {
        const kind = kindOf(task);
        if (task.CrashLoop) loop = task;
        if (kind === 'waiting') waiting.push(task);
        else if (kind === 'starting' && ageOf(task) > LongStart) held.push(task);
        else if (isBad(task) && ageOf(task) < Recent && task.Error) {
            if (revisions.has(task.Revision)) recent++;
            if (!(last?.time > task.time)) last = task;
        }
    }
    const open = isJob(service)
        ? []
        : lastFailures(current)
              .filter(one => one.isOpen)
              .map(one => one.task);
    if (open.length > 0 || recent > 1) {
        const newest = current.filter(task => isBad(task)).reduce((a, b) => (b.time > a.time ? b : a));
        yield {
            key: `failing ${service.ID}`,
            kind: 'failing',
            service,
            tasks: open.length > 0 ? open : [newest],
            since: newest.time,
            // Of a task that fails over and over not all are kept: its reason has their number.
            times: loop ? 0 : Math.max(recent, open.length),
            newest,
            reason: reasonOf(loop ?? newest),
        };
    } else if (held.length > 0) yield ofTasks('held', service, held);
    if (waiting.length > 0) yield ofTasks('waiting', service, waiting);
    yield* updateTroubles(service, last);
    yield* jobTroubles(service);
}

function ofTasks(kind, service, tasks) {
    const oldest = tasks.reduce((a, b) => (b.time < a.time ? b : a));
    return { key: `${kind} ${service.ID}`, kind, service, tasks, since: oldest.time, reason: reasonOf(oldest) };
}

/** @param failed the task that failed last, which may be why */
function* updateTroubles(service, failed) {
    const update = updateOf(service);
    const ended = Date.parse(
        service.UpdateStatus?.CompletedAt ?? service.UpdateStatus?.StartedAt ?? service.UpdatedAt,
    );
    if (update?.state.endsWith('paused') || (update?.state === 'rollback_completed' && now() - ended < Recent))
        yield {
            key: `update ${service.ID}`,
            kind: 'update',
            service,
            update,
            since: ended,
            newest: failed,
            reason: update.message,
        };
}

function* jobTroubles(service) {
    const run = service.JobStatus?.Runs?.at(-1);
    if (run?.Outcome !== 'failed') return;
    const failed = [...tasksOf(service.ID)].filter(task => isBad(task));
    yield {
        key: `job ${service.ID}`,
        kind: 'job',
        service,
        since: Date.parse(run.EndedAt ?? run.StartedAt),
        newest: failed.reduce((a, b) => (b.time > (a?.time ?? 0) ? b : a), null),
        reason: run.Message ?? '',
    };
}
