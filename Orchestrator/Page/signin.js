/**
 * Who may see the page. This file is open to everybody, as the page to sign in with, so it uses no other one; the other
 * modules take from it what they need of tokens.
 */

const Key = 'swarmnet-token';
const Way = 'swarmnet-way';
const News = 'swarmnet-news';

/** Folder of the page: a proxy may have it anywhere. */
export const base = new URL('.', document.baseURI);

export function storedToken() {
    return localStorage.getItem(Key) ?? '';
}

/** The token in an address that `swarmnet ui` printed, or the text itself; '' when there is none. */
function tokenIn(text) {
    const named = /[#?&]token=([^&\s]+)/.exec(text);
    const token = (named ? named[1] : text).trim();
    return /^[\w-]+\.[\w-]+$/.test(token) ? token : '';
}

/** Takes a token out of the address, where it would stay in the history. */
export function takeToken() {
    const token = tokenIn(location.hash);
    if (token) history.replaceState(history.state, '', location.pathname + location.search);
    return token;
}

/**
 * Opens the page's files for this browser, and keeps the token.
 * @returns what the token allows; null when it has ended or was revoked
 */
export async function signIn(token) {
    const answer = await fetch(new URL('session', base), {
        method: 'POST',
        headers: { Authorization: `Bearer ${token}` },
    });
    if (answer.status === 401) {
        // An old address does not end what is open with another one.
        if (token === storedToken()) localStorage.removeItem(Key);
        return null;
    }
    if (!answer.ok) throw new Error(`HTTP error ${answer.status}`);
    localStorage.setItem(Key, token);
    return await answer.json();
}

/**
 * Goes to the page to sign in with, and comes back from there.
 * @param why in words for people; '' when they know
 */
export function askToSignIn(why) {
    localStorage.removeItem(Key);
    if (why) sessionStorage.setItem(News, why);
    sessionStorage.setItem(Way, location.href);
    location.assign(new URL('signin.html', base));
}

function open() {
    const way = sessionStorage.getItem(Way);
    sessionStorage.removeItem(Way);
    if (!location.pathname.endsWith('/signin.html')) location.reload();
    else location.replace(way?.startsWith(base.href) ? way : base);
}

function start(form) {
    const field = form.elements.token;
    const news = document.getElementById('news');
    async function attempt(token) {
        news.textContent = 'Signing in…';
        try {
            if (await signIn(token)) open();
            else
                news.textContent =
                    'This token has expired or was revoked. Run “swarmnet ui” on a manager to get a new URL.';
        } catch (error) {
            news.textContent = `Sign-in failed: ${error.message}. Try again.`;
        }
    }
    form.addEventListener('submit', event => {
        event.preventDefault();
        const token = tokenIn(field.value);
        if (token) attempt(token);
        else news.textContent = 'This is not a valid token. Paste the full URL that “swarmnet ui” printed.';
    });
    news.textContent = sessionStorage.getItem(News) ?? '';
    sessionStorage.removeItem(News);
    const known = takeToken() || storedToken();
    if (known) attempt(known);
    window.addEventListener('hashchange', () => {
        const token = takeToken();
        if (token) attempt(token);
    });
}

const form = document.getElementById('signin');
if (form) start(form);
