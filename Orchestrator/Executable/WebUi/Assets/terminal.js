/** The terminal section of a task's view. */
import { cluster } from './cluster.js';
import { containerSelect } from './pod.js';
import { can } from './server.js';
import { h, redraw } from './view.js';

/** Uses bash where the task has it. */
const DefaultShell = ['sh', '-c', 'command -v bash >/dev/null && exec bash; exec sh'];

export class TaskTerminal {
    /** Counts the sessions, so that each gets an element of its own; 0 while the terminal is closed. */
    #number = 0;
    #status = '';
    #container = '';
    #hasEnded = false;

    /** @param {string} task the task's id */
    constructor(task) {
        this.task = task;
    }

    /**
     * @param {boolean} isRunning whether a new session can start
     * @param {any[]} members the init containers and sidecars to offer
     */
    draw(isRunning, members) {
        const isDenied = cluster.services.get(cluster.tasks.get(this.task)?.ServiceID)?.Denied;
        if (!can('create exec') || isDenied || !(isRunning || this.#number)) return null;
        /** @type {(label: string, number: number) => object} */
        const button = (label, number) => h('button', { key: label, onclick: () => this.#show(number) }, label);
        return h(
            'section',
            { 'aria-label': 'Terminal' },
            h(
                'div',
                { class: 'tools' },
                this.#number ? button('Close terminal', 0) : button('Open terminal', 1),
                this.#hasEnded && isRunning && button('Reconnect', this.#number + 1),
                containerSelect(members, this.#container, name => {
                    this.#container = name;
                    this.#show(this.#number && this.#number + 1);
                }),
                h('span', { role: 'status', class: 'soft' }, this.#status),
            ),
            this.#number > 0 && h('div', { key: this.#number, class: 'task-terminal', attach: this.#attach }),
        );
    }

    /** @param {number} number */
    #show(number) {
        this.#number = number;
        this.#report(number ? 'Connecting…' : '', false);
    }

    /**
     * @param {string} status
     * @param {boolean} hasEnded
     */
    #report(status, hasEnded) {
        this.#status = status;
        this.#hasEnded = hasEnded;
        redraw();
    }

    /** @param {HTMLElement} element */
    #attach = element => {
        const life = new AbortController();
        /** @type {(status: string, hasEnded: boolean) => void} */
        const report = (status, hasEnded) => {
            if (!life.signal.aborted) this.#report(status, hasEnded);
        };
        const target = { task: this.task, container: this.#container };
        import('./shell.js')
            .then(shell => shell.runShell(element, target, DefaultShell, () => report('', false), life.signal))
            .then(
                code => report(`The shell exited with code ${code}.`, true),
                error => report(`The terminal has ended: ${error.message}.`, true),
            );
        return () => life.abort();
    };
}
