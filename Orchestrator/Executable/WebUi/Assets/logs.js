/** Logs of a service or a task: live, searched by the server, all together or a column for each task. */
import { cluster } from './cluster.js';
import { stayBelow } from './controls.js';
import { frames, parsed } from './frames.js';
import { AllContainers, containerSelect } from './pod.js';
import { ask, now } from './server.js';
import { keepReading } from './streams.js';
import { h, redraw } from './view.js';
import { byName, capital, fineMoment, moment, number, shortId } from './words.js';

/** More lines than this make the page slow, and nobody reads them: the first ones go. */
const MostLines = 5_000;
const Tails = [
    ['100', 'last 100 lines'],
    ['1000', 'last 1,000 lines'],
    ['all', 'all lines'],
];

/** Waits until people have stopped typing. */
const Typing = 300;

export class Logs {
    search = '';
    isRegex = false;
    anyCase = true;
    follows = true;
    split = false;
    tail = '100';
    container = '';
    problem = '';
    lines = 0;
    ended = false;
    #isAnswered = false;
    /** Lines that were removed to stay within the limit. */
    #dropped = 0;
    /** What the server says is missing, with the time of each text. Every new attempt repeats it. */
    #notices = new Map();
    #goesOn;
    #mainIsTerminal;
    #single;
    #box = null;
    #columns = new Map();
    #stop = null;
    #timer = 0;
    /** Time of the newest line, and how many lines have it: a log that was cut goes on behind them. */
    #newest = { time: '', lines: 0 };

    /**
     * @param path from api/ on, up to the logs
     * @param goesOn tells whether something more can come
     * @param kind isTerminal: its output has no lines to search in; isSingle: of one task
     */
    constructor(path, goesOn, { isTerminal = false, isSingle = false }) {
        this.path = path;
        this.#goesOn = goesOn;
        this.#mainIsTerminal = isTerminal;
        this.#single = isSingle;
    }

    /** The lines of selected containers always have frames. */
    get #terminal() {
        return this.#mainIsTerminal && !this.container;
    }

    /** @param members the init containers and sidecars to offer */
    draw(members = []) {
        const choice = (label, name, title) =>
            h(
                'label',
                { class: 'choice', title },
                h('input', {
                    type: 'checkbox',
                    checked: this[name],
                    onchange: event => this.#set(name, event.target.checked),
                }),
                label,
            );
        return h(
            'section',
            { 'aria-label': 'Logs' },
            h(
                'div',
                { class: 'tools' },
                !this.#terminal
                    && h(
                        'div',
                        { class: 'filter' },
                        h('input', {
                            id: 'filter',
                            type: 'search',
                            value: this.search,
                            'aria-label': 'Search in the logs',
                            placeholder: 'Search in the logs',
                            autocomplete: 'off',
                            spellcheck: 'false',
                            oninput: event => this.#set('search', event.target.value, Typing),
                        }),
                        h('kbd', { 'aria-hidden': 'true' }, '/'),
                    ),
                !this.#terminal && choice('Regular expression', 'isRegex', 'Search for a pattern, such as time(out|d)'),
                !this.#terminal && choice('Ignore case', 'anyCase', 'Match both uppercase and lowercase letters'),
                choice('Live', 'follows', 'Show new lines as they are written'),
                !this.#terminal && !this.#single && choice('Split by task', 'split', 'A column for each task'),
                containerSelect(members, this.container, name => this.#set('container', name), true),
                h(
                    'select',
                    {
                        'aria-label': 'Number of lines',
                        title: 'Lines per task',
                        value: this.tail,
                        onchange: event => this.#set('tail', event.target.value),
                    },
                    Tails.map(([value, words]) => h('option', { value }, words)),
                ),
            ),
            h('div', { role: 'status' }, this.#status()),
            h('div', { class: `lines ${this.split ? 'split' : ''}`, attach: box => this.#attach(box) }),
        );
    }

    #status() {
        if (this.problem) return h('p', { class: 'bad' }, this.problem);
        if (!this.#isAnswered && this.lines === 0) return h('p', { class: 'soft' }, 'Loading…');
        const none = `No lines${this.search && !this.#terminal ? ' match the search' : ''}${this.ended ? '' : ' yet'}.`;
        const limit =
            `Only the newest ${number(this.lines - this.#dropped)} of ${number(this.lines)} lines are shown. `
            + 'Search, or run swarmnet service logs.';
        return [
            [...this.#notices].map(([text, time]) => h('p', { class: 'why warn' }, `${moment(time)} ${text}`)),
            this.#dropped > 0 && h('p', { class: 'warn' }, limit),
            this.lines === 0 && this.#notices.size === 0 && h('p', { class: 'soft' }, none),
        ];
    }

    #set(name, value, wait = 0) {
        this[name] = value;
        clearTimeout(this.#timer);
        this.#timer = setTimeout(() => this.#read(), wait);
        redraw();
    }

    #attach(box) {
        this.#box = box;
        this.#read();
        return () => {
            clearTimeout(this.#timer);
            this.#stop?.abort();
            this.#box = null;
        };
    }

    /** The server searches: of a long log only what fits comes here. */
    #question() {
        const isPattern = this.isRegex || this.anyCase;
        const pattern = this.isRegex ? this.search : this.search.replace(/[\\^$.*+?()[\]{}|#\s]/g, '\\$&');
        const { time } = this.#newest;
        return {
            stdout: 1,
            stderr: 1,
            follow: this.follows,
            tail: time ? 'all' : this.tail,
            since: time && `${Math.floor(Date.parse(time) / 1000)}.${time.slice(20, -1)}`,
            ...(this.container === AllContainers ? { 'all-containers': 1 } : { container: this.container }),
            ...(this.#terminal
                ? {}
                : {
                      timestamps: 1,
                      details: 1,
                      gaps: 1,
                      regex: isPattern && this.search && `${this.anyCase ? '(?i)' : ''}${pattern}`,
                      grep: !isPattern && this.search,
                  }),
        };
    }

    /** Begins anew, since something else is asked for than before. */
    #read() {
        this.#stop?.abort();
        this.#stop = new AbortController();
        this.#newest = { time: '', lines: 0 };
        this.#notices.clear();
        this.#isAnswered = false;
        const end = this.#stop.signal;
        keepReading(
            ({ signal }, goesOn) => this.#listen(signal, end, goesOn),
            error => this.#fail(`${capital(error.message)}.`),
            end,
        );
    }

    #fail(problem) {
        this.problem = problem;
        redraw();
    }

    /**
     * @param end aborted when something else is asked for; the signal also when nobody looks for a while
     * @returns true when nothing more can come
     */
    async #listen(signal, end, goesOn) {
        let answer;
        try {
            answer = await ask(`${this.path}/logs`, this.#question(), { signal });
        } catch (error) {
            // Docker's API says 500 to a question that makes no sense.
            if (!error.status || error.status > 500) throw error;
            this.#clear();
            this.#fail(error.message.replace('(?i)', '')); // the user did not type that flag
            return true;
        }
        if (!this.#newest.time) this.#clear();
        Object.assign(this, { problem: '', ended: false });
        this.#isAnswered = true;
        redraw();
        let waiting = [];
        const flush = () => {
            if (waiting.length > 0 && !end.aborted) this.#add(waiting);
            waiting = [];
        };
        // Many lines at once are drawn at once.
        const timer = setInterval(flush, 100);
        try {
            for await (const line of this.#unknown(frames(answer))) {
                waiting.push(line);
                if (line.time) goesOn(); // other lines come again with each attempt, which must slow down
            }
            this.ended = true;
        } finally {
            clearInterval(timer);
            flush();
            redraw();
        }
        return !this.follows || !this.#goesOn();
    }

    /** Lines {kind, time, task, text} that are not here yet. */
    async *#unknown(all) {
        const { time: before, lines } = this.#newest;
        let known = lines;
        for await (const line of all) {
            const one = this.#terminal || line.kind === 'problem' ? line : { kind: line.kind, ...parsed(line.text) };
            if (one.time && before && (one.time < before || (one.time === before && known-- > 0))) continue;
            if (one.time > this.#newest.time) this.#newest = { time: one.time, lines: 1 };
            else if (one.time === this.#newest.time) this.#newest.lines++;
            yield one;
        }
    }

    #clear() {
        this.#box.replaceChildren();
        this.#columns.clear();
        this.lines = this.#dropped = 0;
    }

    #add(lines) {
        for (const line of lines) {
            if (line.kind === 'problem') {
                this.#notices.set(line.text.replace('incomplete log: ', ''), now());
                continue;
            }
            const { list } = this.#column(this.split ? line.task : '');
            list.append(this.#line(line));
            this.lines++;
            if (list.childElementCount <= MostLines) continue;
            list.firstChild.remove();
            this.#dropped++;
        }
        redraw();
    }

    #column(task) {
        let column = this.#columns.get(task);
        if (column) return column;
        // The tasks that followed each other in a slot have the same name.
        const name = task && (cluster.tasks.has(task) ? `${nameOf(task)} · ${shortId(task)}` : shortId(task));
        const part = document.createElement('div');
        part.className = 'column';
        if (task) {
            const title = document.createElement('h3');
            title.textContent = name;
            part.append(title);
        }
        const list = document.createElement('ol');
        list.tabIndex = 0;
        list.setAttribute('aria-label', task ? `Log of ${name}` : 'Log');
        stayBelow(list);
        part.append(list);
        const next = [...this.#columns.values()].find(other => byName(other.name, name) > 0);
        this.#box.insertBefore(part, next?.part ?? null);
        column = { list, part, name };
        this.#columns.set(task, column);
        return column;
    }

    #line(one) {
        const line = document.createElement('li');
        if (one.kind === 'error') line.className = 'error';
        if (one.time) line.append(span('time', fineMoment(one.time), one.time));
        if (one.task && !this.split && !this.#single) {
            const whose = span('task', nameOf(one.task), one.task);
            whose.style.setProperty('--hue', hueOf(one.task));
            line.append(whose);
        }
        if (one.container && this.container === AllContainers) {
            const from = span('task', one.container);
            from.style.setProperty('--hue', hueOf(one.container));
            line.append(from);
        }
        line.append(span('text', one.text));
        return line;
    }
}

function span(name, text, title = '') {
    const element = document.createElement('span');
    element.className = name;
    element.textContent = text;
    if (title) element.title = title;
    return element;
}

const nameOf = task => cluster.tasks.get(task)?.Name ?? shortId(task);

/** Lines of the same task have the same colour, beside the name. */
function hueOf(id) {
    let hash = 0;
    for (const letter of id) hash = (hash * 31 + letter.codePointAt(0)) % 3600;
    return String(hash / 10);
}
