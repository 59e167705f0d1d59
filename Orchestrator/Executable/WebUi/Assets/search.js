/** Searches all logs of a namespace by time, stack and text, and shows the matches as one timeline. */
import { Growth, badge, table } from './controls.js';
import { Limit, Sources } from './logsources.js';
import { addressOf, here, remembered } from './route.js';
import { can, now } from './server.js';
import { stacks } from './stacks.js';
import { h, redraw } from './view.js';
import { capital, fineMoment, fullMoment, number } from './words.js';

/** @typedef {import('./logsources.js').Row & {kind: string}} Match */
/** @typedef {Record<'from' | 'to' | 'stack' | 'filter' | 'kind', string>} Form the URL's parameters */
/** @typedef {{rows: Match[], warnings: Set<string>, errors: Set<string>, pending: number}} Result */

/** In milliseconds. */
const [DefaultPeriod, ContextPeriod] = [24 * 3600e3, 30e3];

/** @returns {Form} */
const formInUrl = () => ({
    from: remembered('from'),
    to: remembered('to'),
    stack: remembered('stack'),
    filter: remembered('filter'),
    kind: remembered('kind'),
});

/** @param {Partial<Form>} form */
function urlOf(form) {
    const url = new URL(addressOf('logs'));
    for (const [name, value] of Object.entries(form)) if (value) url.searchParams.set(name, value);
    return url.href;
}

/**
 * The URL has UTC, so that it means the same to a colleague, and the fields have the browser's time zone.
 * @param {string} time
 */
function localTime(time) {
    const date = new Date(time);
    return Number.isNaN(+date) ? '' : new Date(+date - date.getTimezoneOffset() * 60e3).toISOString().slice(0, 19);
}

/** @param {string | number} time */
const utcTime = time => (time ? `${new Date(time).toISOString().slice(0, 19)}Z` : '');

/** @type {{title: string, isLong?: boolean, cell: (row: Match) => unknown}[]} */
const Columns = [
    { title: 'Time', cell: timeLink },
    { title: 'Log', cell: row => badge(row.kind) },
    { title: 'Source', cell: row => row.source },
    { title: 'Text', isLong: true, cell: row => h('code', { class: row.isError ? 'log bad' : 'log' }, row.text) },
];

/** @param {Match} row */
function timeLink({ time }) {
    const [from, to] = [utcTime(time - ContextPeriod), utcTime(time + ContextPeriod)];
    return h(
        'a',
        { class: 'mono', href: urlOf({ from, to, stack: remembered('stack') }), title: 'Show the minute around it' },
        `${fullMoment(time).split(',')[0]} ${fineMoment(time)}`,
    );
}

/**
 * Starts the requests. The result grows as they complete.
 * @param {Form} form
 * @param {AbortSignal} signal
 */
function search(form, signal) {
    /** @type {Result} */
    const result = { rows: [], warnings: new Set(), errors: new Set(), pending: 0 };
    const until = Math.min(form.to ? Date.parse(form.to) : Number.POSITIVE_INFINITY, now());
    const since = form.from ? Date.parse(form.from) : until - DefaultPeriod;
    if (!(since <= until)) {
        result.errors.add('the period is invalid: it must begin in the past, and before its end');
        return result;
    }
    const query = { since: since / 1000, until: until / 1000, stack: form.stack, text: form.filter };
    for (const source of Sources)
        if (can(source.permission) && (!form.kind || form.kind === source.kind)) collect(source, query, result, signal);
    return result;
}

/**
 * @param {import('./logsources.js').Source} source
 * @param {import('./logsources.js').Query} query
 * @param {Result} result
 * @param {AbortSignal} signal
 */
async function collect(source, query, result, signal) {
    /** @type {Match[]} */
    let rows = [];
    result.pending++;
    try {
        for await (const row of source.read(query, text => result.warnings.add(`${source.plural}: ${text}`), signal))
            if (rows.push({ ...row, kind: source.kind }) > 10 * Limit) rows = rows.slice(-Limit - 1);
    } catch (error) {
        result.errors.add(`${source.plural} were not searched: ${/** @type {Error} */ (error).message}`);
    }
    if (rows.length > Limit) {
        rows = rows.slice(-Limit);
        result.warnings.add(
            `only the newest ${Limit} ${source.plural} are shown, from ${fullMoment(rows[0].time)}. Narrow the search.`,
        );
    }
    result.rows = [...result.rows, ...rows].sort((a, b) => a.time - b.time);
    result.pending--;
    redraw();
}

export function searchView() {
    const growth = new Growth(Sources.length * Limit);
    let stop = new AbortController();
    let form = formInUrl();
    /** @type {string | null} the URL's query that the result belongs to */
    let searched = null;
    /** @type {Result} */
    let result;

    /** @param {Event} event */
    function submit(event) {
        event.preventDefault();
        if (urlOf(form) !== location.href) history.pushState(null, '', urlOf(form));
        searched = null;
        redraw();
    }

    /**
     * @param {keyof Form} name
     * @param {(value: string) => string} convert
     */
    const keep = (name, convert = value => value) => (/** @type {{target: HTMLInputElement}} */ event) => {
        form[name] = convert(event.target.value);
    };

    /**
     * The browser keeps a partly typed time only while its value is not set, so it is set only for a new URL.
     * @param {string} label
     * @param {'from' | 'to'} name
     */
    const timeField = (label, name) =>
        h(
            'label',
            { class: 'choice' },
            label,
            h('input', {
                key: searched,
                type: 'datetime-local',
                step: 1,
                max: '9999-12-31T23:59:59',
                attach: (/** @type {HTMLInputElement} */ input) => {
                    input.value = localTime(form[name]);
                },
                oninput: keep(name, utcTime),
            }),
        );

    const fields = () => [
        h(
            'div',
            { class: 'filter' },
            h('input', {
                id: 'filter',
                type: 'search',
                'aria-label': 'Text',
                placeholder: 'Traceback, /checkout, host2',
                spellcheck: 'false',
                value: form.filter,
                oninput: keep('filter'),
            }),
            h('kbd', { 'aria-hidden': 'true' }, '/'),
        ),
        h('input', {
            'aria-label': 'Stack',
            placeholder: 'All stacks',
            list: 'stacks',
            spellcheck: 'false',
            value: form.stack,
            oninput: keep('stack'),
        }),
        h('datalist', { id: 'stacks' }, stacks().map(([name]) => h('option', { value: name }))),
        h(
            'select',
            { 'aria-label': 'Log', value: form.kind, onchange: keep('kind') },
            h('option', { value: '' }, 'All logs'),
            Sources.map(one => can(one.permission) && h('option', { value: one.kind }, capital(one.plural))),
        ),
        timeField('From', 'from'),
        timeField('To', 'to'),
        h('button', { class: 'main' }, 'Search'),
    ];

    function status() {
        if (result.pending > 0) return 'Searching…';
        const hidden = Sources.filter(source => !can(source.permission)).map(source => source.plural);
        const period = remembered('from') ? '' : ` in the ${remembered('to') ? 'preceding' : 'last'} 24 hours`;
        return [
            `${number(result.rows.length)} ${result.rows.length === 1 ? 'match' : 'matches'}${period}, oldest first.`,
            hidden.length > 0 && ` You have no permission to read ${hidden.join(' or ')}.`,
        ];
    }

    function draw() {
        if (searched !== `${here().query}`) {
            stop.abort();
            [stop, form, searched] = [new AbortController(), formInUrl(), `${here().query}`];
            result = search(form, stop.signal);
        }
        return h(
            'div',
            null,
            h('h1', { tabindex: -1 }, 'Logs'),
            h('form', { class: 'tools', role: 'search', onsubmit: submit }, fields()),
            h(
                'div',
                { role: 'status', class: 'search-status' },
                h('p', { class: 'soft' }, status()),
                [...result.errors].map(text => h('p', { class: 'why bad' }, capital(text))),
                [...result.warnings].map(text => h('p', { class: 'why warn' }, capital(text))),
            ),
            result.rows.length > 0 && table('Matches', Columns, result.rows, () => undefined, growth, ''),
        );
    }

    return { title: 'Logs', draw, end: () => stop.abort() };
}
