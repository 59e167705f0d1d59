/** Numbers, times and names as people read them. */
import { now } from './server.js';

const collator = new Intl.Collator('en', { numeric: true });

/** web2 comes before web10. */
export const byName = collator.compare;

export function bytes(value) {
    let unit = 0;
    for (; value >= 1000 && unit < 4; unit++) value /= 1024;
    return `${short(value)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][unit]}`;
}

export const cpus = nano => short(nano / 1e9);

/** Three digits are enough. */
function short(value) {
    const digits = value === 0 || value >= 100 ? 0 : value >= 10 ? 1 : 2;
    return String(Number(value.toFixed(digits)));
}

const grouped = new Intl.NumberFormat('en');

/** 9,595 */
export const number = value => grouped.format(value);

export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? '' : 's'}`;

/** 5 s, 3 min, 2 h, 4 days */
export function lasting(milliseconds) {
    const seconds = Math.max(0, Math.floor(milliseconds / 1000));
    if (seconds < 60) return `${seconds} s`;
    if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
    if (seconds < 48 * 3600) return `${Math.floor(seconds / 3600)} h`;
    return `${Math.floor(seconds / 86400)} days`;
}

/** How long ago a time of the cluster was. */
export const ago = time => `${lasting(now() - (typeof time === 'number' ? time : Date.parse(time)))} ago`;

const clock = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' });
const day = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'medium' });

/** Only the clock's time today, else with the date. */
export function moment(time) {
    const date = new Date(time);
    return (now() - date < 12 * 3600e3 ? clock : day).format(date);
}

const fine = new Intl.DateTimeFormat('en-GB', {
    hour: '2-digit',
    minute: '2-digit',
    second: '2-digit',
    fractionalSecondDigits: 3,
});

/** With milliseconds, for lines of logs. */
export const fineMoment = time => fine.format(new Date(time));

export const fullMoment = time => day.format(new Date(time));

/** An image without the digest that it was pinned to. */
export const imageOf = text => (text ?? '').replace(/@sha256:.*$/, '');

export const shortId = id => id.slice(0, 12);

/** Of a duration in nanoseconds. */
export const nanoseconds = value => (value % 1e9 === 0 ? lasting(value / 1e6) : `${value / 1e6} ms`);

export const capital = text => text.charAt(0).toUpperCase() + text.slice(1);

/** Escapes that programs send to terminals: colours and the like, then titles and links, then the others. */
const Escape = /\u001b(?:\[[0-?]*[ -/]*[@-~]|\][^\u0007\u001b]*(?:\u0007|\u001b\\)?|[ -/]*.?)/g;

/** As it reads without a terminal: what writes over its own line, as a progress bar does, gets more lines. */
export const plain = text =>
    text
        .replace(Escape, '')
        .replace(/\r+$/, '')
        .replace(/\r+\n?/g, '\n')
        .replace(/[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f-\u009f]/g, '');
