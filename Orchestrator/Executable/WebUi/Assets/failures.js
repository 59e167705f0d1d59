/** The tasks that have failed a stack's deployment, with the end of their output. */
import { Answer } from './answer.js';
import { lastWords } from './lastwords.js';
import { link } from './route.js';
import { now, read } from './server.js';
import { servicesOf } from './stacks.js';
import { h } from './view.js';

/** @typedef {{TaskID: string, Name: string, Node?: string, Err: string}} Failure */

/** Milliseconds. */
const Interval = 5_000;

/** Limits the length of the request's URL. */
const MaxServices = 50;

const MaxFailures = 3;
const OutputLines = 10;

/**
 * @param {string} stack
 * @returns {() => unknown} draws the failures
 */
export function stackFailures(stack) {
    const answer = new Answer(() => read('api/swarmnet/v1/failures', { services: unreadyOf(stack) }), 'read task');
    return () => {
        /** @type {Failure[]} */
        const failures = (unreadyOf(stack) && answer.get(Math.floor(now() / Interval))?.Tasks) || [];
        return failures.slice(0, MaxFailures).map(({ TaskID, Name, Node, Err }) =>
            h(
                'div',
                { key: TaskID },
                h('p', null, 'Task ', link(['tasks', TaskID], null, Name), Node && ` on ${Node}`, `: ${Err}`),
                lastWords({ ID: TaskID }, OutputLines),
            ),
        );
    };
}

/**
 * A service that was rolled back after its failure is ready again.
 * @param {string} stack
 */
const unreadyOf = stack =>
    servicesOf(stack)
        .filter(service => service.Rollout?.State !== 'ready' || service.UpdateStatus?.State === 'rollback_completed')
        .slice(0, MaxServices)
        .map(service => service.Spec.Name)
        .join(',');
