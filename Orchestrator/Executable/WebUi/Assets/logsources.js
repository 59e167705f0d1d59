/** Reads the logs that the search page merges: the output of tasks, requests, events and the audit log. */
import { cluster } from './cluster.js';
import { frames, parsed } from './frames.js';
import { ask, lines, read, session } from './server.js';
import { servicesOf } from './stacks.js';
import { nodeNameOf } from './states.js';
import { shortId } from './words.js';

/** @typedef {{since: number, until: number, stack: string, text: string}} Query the times are in Unix seconds */
/** @typedef {{time: number, source: string, text: string, isError?: boolean}} Row the time is in milliseconds */

/**
 * @typedef {object} Source
 * @property {string} kind
 * @property {string} plural
 * @property {string} permission
 * @property {(query: Query, warn: (text: string) => void, signal: AbortSignal) => AsyncIterable<Row>} read yields at
 *   least the newest `Limit + 1` matches, oldest first
 */

/** For each source, so that requests cannot crowd out the few events. */
export const Limit = 300;

/** @type {Source[]} */
export const Sources = [
    { kind: 'output', plural: 'lines of output', permission: 'read log', read: output },
    { kind: 'request', plural: 'requests', permission: 'read log', read: requests },
    { kind: 'event', plural: 'events', permission: 'read event', read: events },
    { kind: 'audit', plural: 'audit entries', permission: 'read audit', read: audit },
];

/** @type {Source['read']} */
async function* output({ since, until, stack, text }, warn, signal) {
    const path = stack ? `stacks/${encodeURIComponent(stack)}/logs` : 'logs';
    const regex = text && `(?i)${text.replace(/[\\^$.*+?()[\]{}|#\s]/g, '\\$&')}`;
    const format = { stdout: 1, stderr: 1, timestamps: 1, details: 1, gaps: 1, 'all-containers': 1 };
    const query = { ...format, since, until, regex, tail: Limit + 1 };
    for await (const frame of frames(await ask(`api/swarmnet/v1/${path}`, query, { signal }))) {
        if (frame.kind === 'problem') {
            warn(frame.text.replace('incomplete log: ', ''));
            continue;
        }
        const line = parsed(frame.text);
        yield { time: Date.parse(line.time), source: taskOf(line), text: line.text, isError: frame.kind === 'error' };
    }
}

/**
 * The server adds the names of a task or a node that is gone.
 * @param {{task: string, names: Record<string, string>}} line
 */
function taskOf({ task, names }) {
    const slot = names['task.slot'] === '0' ? '' : `.${names['task.slot']}`;
    const archived = names['service.name'] && `${decodeURIComponent(names['service.name'])}${slot}`;
    const node = names['node.name'] ? decodeURIComponent(names['node.name']) : nodeNameOf(names['node.id']);
    return `${archived || cluster.tasks.get(task)?.Name || shortId(task)} on ${node}`;
}

/** @type {Source['read']} */
async function* requests({ since, until, stack, text }, warn, signal) {
    const query = { since, until, stack, search: text, tail: Limit + 1 };
    for await (const line of lines(await ask('api/swarmnet/v1/access-log', query, { signal }))) {
        const one = JSON.parse(line);
        if (one.Warning) {
            warn(one.Warning);
            continue;
        }
        const request = `${one.Method} ${one.Host}${one.Path} ${one.Status}`;
        const details = [`${Math.round(one.DurationMs)} ms`, `from ${one.Client}`, one.Task && `to ${one.Task}`];
        yield {
            time: Date.parse(one.Time),
            source: `${one.Service} on ${one.Node}`,
            text: [request, ...details, one.Error].filter(Boolean).join(', '),
            isError: one.Status >= 500,
        };
    }
}

/**
 * The name of a removed service is all that is left of its stack in an event.
 * @param {string} stack
 * @returns {(name: string) => boolean}
 */
function inStack(stack) {
    const names = new Set([stack, ...servicesOf(stack).map(service => service.Spec.Name)]);
    return name => !stack || names.has(name) || name.startsWith(`${stack}_`);
}

/** @type {Source['read']} */
async function* events({ since, until, stack, text }, warn, signal) {
    const belongs = inStack(stack);
    for await (const line of lines(await ask('api/events', { since, until, tasks: 1, gaps: 1 }, { signal }))) {
        const { Type: type, Action: action, Actor: actor, timeNano } = JSON.parse(line);
        const { name = actor.ID, ...others } = actor.Attributes;
        const details = Object.entries(others).map(([key, value]) => `${key}=${value}`);
        const row = { time: timeNano / 1e6, source: name, text: [`${type} ${action}`, ...details].join(', ') };
        if (type === 'daemon') warn(others.message);
        else if (
            (type === 'node' || belongs(others.service ?? name)) // a node's failure concerns every stack
            && `${name} ${row.text}`.toLowerCase().includes(text.toLowerCase())
        )
            yield { ...row, isError: ['failed', 'rejected', 'lost', 'fail'].includes(action) };
    }
}

/** @type {Source['read']} */
async function* audit({ since, until, stack, text }, warn, signal) {
    const belongs = inStack(stack);
    const limit = stack ? 10 * Limit : Limit + 1;
    // Only a request that selects no namespace gets the entries about users and nodes.
    const unscoped = !stack && session.ClusterPermissions?.includes('read audit');
    const found = await read('api/swarmnet/v1/audit', { since, until, search: text, limit }, { signal, unscoped });
    found.Warnings.forEach(warn);
    if (stack && found.Entries.length === limit) warn(`only the newest ${limit} audit entries were searched`);
    for (const entry of found.Entries)
        if (belongs(entry.Target))
            yield {
                time: Date.parse(entry.Time),
                source: entry.User,
                text:
                    `${entry.Action || entry.Request}${entry.Target && ` ${entry.Target}`}: `
                    + `${entry.Result}, from ${entry.From}`,
                isError: entry.Status >= 400,
            };
}
