/** Something that the server is asked for once, and again when it may be otherwise. */
import { can, lacks } from './server.js';
import { redraw } from './view.js';

/** Before a question that failed is asked again, in milliseconds. */
const Pause = 5_000;

/** Why a value that was drawn is older than it should be; '' when all are current. */
let outdated = '';

/**
 * Draws a view, and reports whether it shows a value that could not be refreshed.
 * @template T
 * @param {() => T} draw
 * @returns {[T, string]} the view, and the reason or ''
 */
export function withFreshness(draw) {
    outdated = '';
    const view = draw();
    return [view, outdated];
}

export class Answer {
    /** @type {any} */
    value = undefined;
    /** Why there is no newer value; '' when there is one. */
    problem = '';
    /** The server has responded that the object does not exist. */
    isMissing = false;
    #ask;
    #permission;
    #mark = undefined;
    #isAsked = false;
    #isOld = false;
    #failed = 0;

    /** @param {string} [permission] nothing is requested without it */
    constructor(ask, permission) {
        this.#ask = ask;
        this.#permission = permission;
    }

    /** @param mark asked anew when this is another one than the last time */
    get(mark) {
        if (this.#permission && !can(this.#permission)) {
            this.value = this.#mark = undefined;
            this.problem = lacks(this.#permission);
        } else if (mark !== this.#mark || (this.problem && performance.now() > this.#failed + Pause)) {
            this.#mark = mark;
            this.#load();
        }
        if (this.value !== undefined) outdated ||= this.problem;
        return this.value;
    }

    /** One question at a time, so that no late answer replaces a newer one. */
    async #load() {
        this.#isOld = true;
        if (this.#isAsked) return;
        this.#isAsked = true;
        while (this.#isOld) {
            this.#isOld = false;
            try {
                this.value = await this.#ask();
                this.problem = '';
                this.isMissing = false;
            } catch (error) {
                this.isMissing = error.status === 404;
                if (this.isMissing) this.value = undefined;
                this.problem = error.message;
                this.#failed = performance.now();
            }
            redraw();
        }
        this.#isAsked = false;
    }
}
