/** What has happened within the last day, and what happens. */
import { cluster } from './cluster.js';
import { Growth, filterField, table } from './controls.js';
import { eventFilter } from './filter.js';
import { link, remember, remembered } from './route.js';
import { ask, can, lines, now } from './server.js';
import { keepReading } from './streams.js';
import { h, redraw } from './view.js';
import { capital, fullMoment, moment, number, shortId } from './words.js';

const Most = 5_000;
const Kinds = ['service', 'task', 'node', 'network', 'secret', 'config'];

export function eventsView() {
    const stop = new AbortController();
    const growth = new Growth();
    let events = [];
    let isCut = false;
    let place = '';
    let problem = 'Loading…';

    async function listen({ signal }, goesOn) {
        if (!can('read event')) return;
        const question = place ? { after: place } : { since: Math.floor(now() / 1000) - 86_400 };
        const answer = await ask('api/events', { tasks: 1, ...question }, { signal });
        problem = '';
        redraw();
        for await (const line of lines(answer)) {
            if (line) add(JSON.parse(line));
            goesOn();
        }
    }

    function add(event) {
        const { name, ...others } = event.Actor.Attributes;
        event.words = Object.entries(others)
            .map(([key, value]) => `${key}=${value}`)
            .join(', ');
        event.all = `${event.Type} ${event.Action} ${name ?? ''} ${event.words}`;
        if (!name || event.Type === 'task') event.all += ` ${event.Actor.ID}`;
        place = event.place ?? place;
        events.push(event);
        if (events.length > Most * 1.2) [events, isCut] = [events.slice(-Most), true];
        redraw();
    }

    function draw() {
        const kind = remembered('kind');
        const fits = eventFilter(remembered('filter'));
        const rows = events.filter(event => (!kind || event.Type === kind) && fits(event)).reverse();
        return h(
            'div',
            null,
            h('h1', { tabindex: -1 }, 'Events'),
            h(
                'div',
                { class: 'tools' },
                filterField('failed, service:web, node:host1'),
                h(
                    'select',
                    { 'aria-label': 'Type', value: kind, onchange: event => remember('kind', event.target.value) },
                    h('option', { value: '' }, 'All events'),
                    Kinds.map(one => h('option', { key: one, value: one }, `${capital(one)} events`)),
                ),
            ),
            h(
                'div',
                { role: 'status' },
                problem && rows.length > 0 && h('p', { class: 'why bad' }, `${problem} Newer events may be missing.`),
                isCut && h('p', { class: 'why warn' }, `Only the newest ${number(events.length)} events are searched.`),
            ),
            table(
                'Events',
                Columns,
                rows,
                event => event.place ?? event.timeNano,
                growth,
                problem || (events.length > 0 ? 'No events match the filter.' : 'No events.'),
            ),
        );
    }

    keepReading(
        listen,
        error => {
            problem = `${capital(error.message)}.`;
            redraw();
        },
        stop.signal,
    );
    return { title: 'Events', draw, end: () => stop.abort() };
}

const Columns = [
    {
        title: 'Time',
        cell: event => h('span', { class: 'mono', title: fullMoment(event.time * 1000) }, moment(event.time * 1000)),
    },
    {
        title: 'Event',
        cell: event =>
            h(
                'span',
                { class: event.Action === 'failed' || event.Action === 'rejected' ? 'bad' : null },
                `${event.Type} ${event.Action}`,
            ),
    },
    { title: 'Name', cell: subject },
    { title: 'Details', isLong: true, cell: event => event.words },
];

/** A link as long as there is something behind it. */
function subject({ Type: type, Actor: actor }) {
    const name = actor.Attributes.name ?? actor.ID;
    const known = { service: cluster.services, task: cluster.tasks, node: cluster.nodes }[type]?.has(actor.ID);
    return [
        known ? link([`${type}s`, type === 'service' ? name : actor.ID], null, name) : name,
        // A task and its replacement have the same name.
        type === 'task' && h('span', { class: 'mono soft' }, ` ${shortId(actor.ID)}`),
    ];
}
