/** The deployments of a stack, and the rollback to one of them. */
import { actButton, finishedActs } from './act.js';
import { Answer } from './answer.js';
import { badge } from './controls.js';
import { isStackName } from './draft.js';
import { fieldChange } from './history.js';
import { now, read } from './server.js';
import { servicesOf } from './stacks.js';
import { h } from './view.js';
import { ago, capital, fullMoment, shortId } from './words.js';

/**
 * @typedef {{Id: string, Subject: string, Dirty?: boolean}} Commit
 * @typedef {{Field: string, Subject?: string, Before?: string, After?: string}} Field
 * @typedef {{Kind: string, Name: string, Action: string, Fields?: Field[]}} Change
 * @typedef {{Number: number, CreatedAt: string, Status: string, Changes: Change[], Current?: boolean, MadeBy?: string,
 *     ClientLogin?: string, Commit?: Commit, ImageCommit?: Commit, OneShots?: string[], RollbackTo?: number}} Revision
 */

/** Milliseconds. The watch stream does not report the outcome of a deployment. */
const Interval = 3_000;

/** @type {Record<string, string>} the badge's class for each status */
const Kinds = { deployed: 'good', failed: 'bad', unfinished: 'busy' };

/** @type {Record<string, string>} */
const Actions = { create: 'added', update: 'changed', remove: 'removed' };

/** @param {string} stack */
const pathOf = stack => `api/swarmnet/v1/stacks/${encodeURIComponent(stack)}`;

/**
 * @param {string} stack
 * @returns {() => unknown} draws the history
 */
export function stackHistory(stack) {
    const answer = new Answer(() => read(`${pathOf(stack)}/revisions`), 'read service');
    return () => {
        /** @type {Revision[] | undefined} */
        const revisions = answer.get(`${Math.floor(now() / Interval)} ${finishedActs()}`);
        if (!revisions) return h('p', { class: 'empty' }, capital(answer.problem) || 'Loading…');
        return h(
            'ol',
            { class: 'history', 'aria-label': 'History' },
            revisions.toReversed().map(revision => entry(stack, revision)),
        );
    };
}

/**
 * @param {string} stack
 * @param {Revision} revision
 */
function entry(stack, revision) {
    const { Number: number, MadeBy, ClientLogin, Commit, ImageCommit, OneShots, RollbackTo } = revision;
    return h(
        'li',
        { key: number },
        h(
            'div',
            { class: 'what' },
            h('b', null, `Revision ${number}`),
            badge(revision.Status, Kinds[revision.Status]),
            revision.Current && badge('current'),
            h('span', { class: 'soft', title: fullMoment(revision.CreatedAt) }, ago(revision.CreatedAt)),
            MadeBy && h('span', { class: 'soft' }, `by ${MadeBy}`),
            ClientLogin && h('span', { class: 'soft', title: 'Stated by the client' }, `login ${ClientLogin}`),
            RollbackTo && h('span', { class: 'soft' }, `rollback to revision ${RollbackTo}`),
            !revision.Current
                && revision.Status !== 'unfinished'
                && actButton('Roll back to this revision', () => rollBackStack(stack, number), 'small'),
        ),
        Commit && commitLine('Commit', Commit),
        ImageCommit && commitLine('Images built from', ImageCommit),
        OneShots && h('p', { class: 'soft' }, `Ran ${OneShots.join(', ')}`),
        changeList(revision.Changes),
    );
}

/**
 * @param {string} label
 * @param {Commit} commit
 */
const commitLine = (label, commit) =>
    h(
        'p',
        { class: 'commit' },
        h('span', { class: 'soft' }, `${label} `),
        h('code', null, shortId(commit.Id)),
        ` ${commit.Subject} `,
        commit.Dirty && badge('uncommitted changes', 'warn'),
    );

/** @param {Change[]} changes */
const changeList = changes =>
    h(
        'ul',
        { class: 'plain objects' },
        changes.map(({ Kind, Name, Action, Fields = [] }) =>
            h(
                'li',
                { key: `${Kind} ${Name}` },
                h('span', { class: 'soft' }, `${capital(Actions[Action] ?? Action)} ${Kind.replace('-', ' ')} `),
                Name,
                Action === 'update' && Fields.length > 0 && h('ul', { class: 'changes' }, Fields.map(fieldChange)),
            ),
        ),
    );

/**
 * @param {string} stack
 * @param {number} [revision] the managers choose it by default
 */
export const rollBackStack = (stack, revision) => ({
    title: `Roll ${stack} back`,
    permission: 'rollback service',
    services: servicesOf(stack),
    isPossible: isStackName(stack),
    text: 'Volumes keep their data.',
    command: () => ['stack', 'rollback', ...(revision ? [`--to=${revision}`] : []), stack],
    verb: 'Roll back',
});
