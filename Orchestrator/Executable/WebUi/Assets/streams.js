/** Streams of the server's, read for as long as somebody looks at the page. */

/** A browser has six connections for all pages of a host: one that nobody looks at keeps none for longer. */
const HiddenFor = 5_000;

/** Before a stream is read again, in milliseconds; from one to the other while nothing comes. */
const ShortestPause = 250;
const LongestPause = 5_000;

/**
 * Reads a stream, and again when it has ended, was cut, or was left because nobody looked.
 * @param read(stop, goesOn) reads until stop, an AbortController, ends it; calls goesOn when something comes; returns
 *   true when nothing more can come
 * @param failed(error) tells people that it is tried again
 * @param end signal that ends all of this
 */
export async function keepReading(read, failed, end = new AbortController().signal) {
    let pause = ShortestPause;
    while (true) {
        await seen();
        if (end.aborted) return;
        try {
            if (await whileSeen(stop => read(stop, () => (pause = ShortestPause)), end)) return;
        } catch (error) {
            if (error.name === 'AbortError') continue;
            if (!document.hidden) failed(error);
        }
        await new Promise(resolve => setTimeout(resolve, pause));
        pause = Math.min(LongestPause, pause * 2);
    }
}

/** Completes when somebody looks at the page. */
function seen() {
    return new Promise(resolve => {
        if (!document.hidden) return resolve();
        document.addEventListener('visibilitychange', resolve, { once: true });
    });
}

async function whileSeen(read, end) {
    const stop = new AbortController();
    const { signal } = stop;
    let hidden = 0;
    const look = () => {
        clearTimeout(hidden);
        if (document.hidden) hidden = setTimeout(() => stop.abort(), HiddenFor);
    };
    document.addEventListener('visibilitychange', look, { signal });
    end.addEventListener('abort', () => stop.abort(), { signal });
    try {
        return await read(stop);
    } finally {
        clearTimeout(hidden);
        stop.abort();
    }
}
