/** The newest entries of the audit log. Every search reads the files of all managers, so nothing polls. */
import { Answer } from './answer.js';
import { Growth, badge, filterField, table } from './controls.js';
import { remember, remembered } from './route.js';
import { currentNamespace, scope } from './scope.js';
import { read, session } from './server.js';
import { h, redraw } from './view.js';
import { capital, fullMoment, moment } from './words.js';

/** @typedef {Record<'Time' | 'Node' | 'User' | 'From' | 'Namespace' | 'Action' | 'Target', string>} Origin */
/** @typedef {Origin & {Request: string, Result: string, Status: number}} Entry */

const Limit = 200;

/** Milliseconds without typing before a search starts. */
const TypingPause = 300;

/** @type {Record<string, string>} the badge's class for each result */
const Results = { ok: 'good', failed: 'warn', denied: 'bad', started: 'busy', aborted: 'warn', dropped: 'warn' };

/** @type {{title: string, isLong?: boolean, cell: (entry: Entry) => unknown}[]} */
const Columns = [
    { title: 'Time', cell: entry => h('span', { class: 'mono', title: fullMoment(entry.Time) }, moment(entry.Time)) },
    { title: 'User', isLong: true, cell: entry => entry.User },
    { title: 'From', cell: entry => h('span', { title: `Received by ${entry.Node}` }, entry.From) },
    { title: 'Namespace', cell: entry => entry.Namespace },
    { title: 'Action', cell: entry => h('span', { title: entry.Request }, entry.Action || entry.Request) },
    { title: 'Target', isLong: true, cell: entry => entry.Target },
    {
        title: 'Result',
        cell: entry =>
            badge(entry.Status >= 400 ? `${entry.Result} ${entry.Status}` : entry.Result, Results[entry.Result]),
    },
];

const readsAll = () => session.ClusterPermissions?.includes('read audit') ?? false;

const query = () => ({ search: remembered('filter'), user: remembered('user'), result: remembered('result') });

/** Only a request that selects no namespace gets the entries about users, nodes and failed logins. */
const isUnscoped = () => readsAll() && !remembered('only');

/** @param {string} name of the URL's parameter */
const keep = name => (/** @type {{target: HTMLInputElement}} */ event) => remember(name, event.target.value);

export function auditView() {
    const growth = new Growth(Limit);
    const log = new Answer(() =>
        read('api/swarmnet/v1/audit', { ...query(), limit: Limit }, { unscoped: isUnscoped() }),
    );
    let [wanted, searched, timer, refreshes] = ['', '', 0, 0];

    /** @returns {{Entries: Entry[], Warnings: string[]} | undefined} */
    function search() {
        const next = JSON.stringify([query(), isUnscoped()]);
        if (next !== wanted) {
            wanted = next;
            searched ||= next;
            clearTimeout(timer);
            timer = setTimeout(() => {
                searched = next;
                redraw();
            }, TypingPause);
        }
        return log.get(`${searched} ${refreshes}`);
    }

    function refresh() {
        refreshes++;
        redraw();
    }

    function draw() {
        const found = search();
        const rows = (found?.Entries ?? []).toReversed();
        return h(
            'div',
            null,
            h('h1', { tabindex: -1 }, 'Audit log'),
            h('div', { class: 'tools' }, filters(), h('button', { onclick: refresh }, 'Refresh')),
            h(
                'div',
                { role: 'status' },
                log.problem && h('p', { class: 'why bad' }, log.problem),
                found?.Warnings.map(warning => h('p', { class: 'why warn' }, capital(warning))),
            ),
            found
                ? table('Audit log', Columns, rows, () => undefined, growth, 'No entries match.')
                : !log.problem && h('p', { class: 'empty' }, 'Loading…'),
            rows.length >= Limit
                && h('p', { class: 'empty' }, `These are the newest ${Limit} matches. For more, run swarmnet audit.`),
        );
    }

    return { title: 'Audit log', draw, end: () => clearTimeout(timer) };
}

const filters = () => [
    filterField('action, target or address'),
    h('input', {
        type: 'search',
        'aria-label': 'User',
        placeholder: 'user’s full name',
        autocomplete: 'off',
        spellcheck: 'false',
        value: remembered('user'),
        oninput: keep('user'),
    }),
    h(
        'select',
        { 'aria-label': 'Result', value: remembered('result'), onchange: keep('result') },
        h('option', { value: '' }, 'All results'),
        Object.keys(Results).map(result => h('option', { value: result }, result)),
    ),
    readsAll()
        && scope.hasOthers
        && h(
            'select',
            { 'aria-label': 'Scope', value: remembered('only'), onchange: keep('only') },
            h('option', { value: '' }, 'Whole cluster'),
            h('option', { value: '1' }, `Only ${currentNamespace()}`),
        ),
];
