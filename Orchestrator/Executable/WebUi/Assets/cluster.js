/** The cluster as the server tells it: everything at first, then each change. */
import { Refusal, ask, can, lines, now } from './server.js';
import { keepReading } from './streams.js';
import { redraw } from './view.js';

/** The server sends a sign of life every 15 s. */
const Silence = 40_000;

export const cluster = {
    /** True once everything is there. */
    known: false,
    /** Why there is no connection; '' when there is one. */
    problem: '',
    /** The manager cannot learn of changes, so everything may be outdated. */
    lacksQuorum: false,
    /** Counts what was told. */
    changes: 0,
    /** Counts the connections of the watch stream. */
    connections: 0,
    nodes: new Map(),
    services: new Map(),
    tasks: new Map(),
    /** What tasks keep for themselves, by node. */
    reserved: new Map(),
    /** Sets of tasks. */
    byService: new Map(),
    byNode: new Map(),
    /** Counts the changes of what has a list of its own to be asked for. */
    lists: { network: 0, secret: 0, config: 0 },
};

const none = new Set();

export const tasksOf = service => cluster.byService.get(service) ?? none;

export const tasksOn = node => cluster.byNode.get(node) ?? none;

export function serviceNamed(name) {
    for (const service of cluster.services.values())
        if (service.Spec.Name === name || service.ID === name) return service;
    return undefined;
}

/** Takes a message of the watch. */
function take(message) {
    if (message.Whole)
        for (const all of ['nodes', 'services', 'tasks', 'reserved', 'byService', 'byNode']) cluster[all].clear();
    cluster.changes++;
    cluster.lacksQuorum = Boolean(message.LacksQuorum);
    if (message.Whole) cluster.connections++;
    for (const kind of message.Whole ? Object.keys(cluster.lists) : (message.Lists ?? [])) cluster.lists[kind]++;
    for (const node of message.Nodes ?? []) cluster.nodes.set(node.ID, node);
    for (const service of message.Services ?? []) cluster.services.set(service.ID, service);
    for (const task of message.Tasks ?? []) putTask(task);
    for (const amounts of message.Reserved ?? []) cluster.reserved.set(amounts.NodeID, amounts);
    for (const gone of message.Gone ?? []) {
        const [kind, id] = gone.split('/');
        if (kind === 'tasks') removeTask(id);
        else cluster[kind]?.delete(id);
    }
    cluster.known = true;
}

function putTask(task) {
    removeTask(task.ID);
    task.time = Date.parse(task.Since);
    // Which of its service's places it has: its successor has the same one.
    task.place = /\.\d+$/.test(task.Name) ? task.Name : `${task.ServiceID} ${task.NodeID}`;
    cluster.tasks.set(task.ID, task);
    join(cluster.byService, task.ServiceID, task);
    join(cluster.byNode, task.NodeID, task);
}

function removeTask(id) {
    const task = cluster.tasks.get(id);
    if (!task) return;
    cluster.tasks.delete(id);
    cluster.byService.get(task.ServiceID)?.delete(task);
    cluster.byNode.get(task.NodeID)?.delete(task);
}

function join(groups, key, task) {
    if (!key) return;
    const group = groups.get(key);
    if (group) group.add(task);
    else groups.set(key, new Set([task]));
}

/** Follows the cluster for as long as the page is open. */
export function follow() {
    return keepReading(listen, error => {
        cluster.problem = can('read overview') ? error.message : '';
        redraw();
    });
}

async function listen(stop, goesOn) {
    if (!can('read overview')) {
        Object.assign(cluster, { known: false, problem: '' });
        return false;
    }
    let silence = 0;
    const hear = () => {
        clearTimeout(silence);
        silence = setTimeout(() => stop.abort(new Refusal('the connection to the server timed out')), Silence);
    };
    hear();
    try {
        for await (const line of lines(await ask('api/swarmnet/v1/watch', {}, { signal: stop.signal }))) {
            hear();
            if (!line.startsWith('data:')) continue;
            take(JSON.parse(line.slice(5)));
            cluster.problem = '';
            goesOn();
            redraw();
        }
    } finally {
        clearTimeout(silence);
    }
    throw new Refusal('the connection was lost');
}

/** Ages that decide something are looked at so often, in milliseconds. */
const Aging = 5_000;

/** Works something out again only when the cluster, its age or the question is another one: people scroll and type. */
export function kept(workOut) {
    let mark = '';
    let answer;
    return (...question) => {
        const next = [cluster.changes, Math.floor(now() / Aging), ...question].join('\n');
        if (next !== mark) [mark, answer] = [next, workOut(...question)];
        return answer;
    };
}

/** Milliseconds that a task has been in its state. */
export const ageOf = task => Math.max(0, now() - task.time);
