/** The cluster's list of problems. */
import { Answer } from './answer.js';
import { now, read } from './server.js';

/**
 * @typedef {object} Problem
 * @property {string} ID
 * @property {string} Kind
 * @property {'critical' | 'warning'} Severity
 * @property {string} Summary
 * @property {string} Cause
 * @property {string} Fix
 * @property {string} [ServiceID]
 * @property {string} [NodeID]
 * @property {string} [Stack]
 * @property {string} [Volume]
 * @property {string} [CausedBy]
 * @property {string[]} [Affects]
 * @property {string} [OpenedAt]
 */

/** In milliseconds. The server examines every task for each list. */
const RefreshInterval = 2_000;

const answer = new Answer(() => read('api/swarmnet/v1/problems'), 'read service');

/** @returns {{list: Problem[] | undefined, error: string}} the list is undefined until it has been loaded */
export function problems() {
    return { list: answer.get(Math.floor(now() / RefreshInterval)), error: answer.problem };
}
