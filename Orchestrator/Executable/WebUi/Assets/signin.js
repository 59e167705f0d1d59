/**
 * Who may see the page. This file is open to everybody, as the page to sign in with, so it uses no other one; the other
 * modules take from it what they need of tokens.
 */

const Key = 'swarmnet-token';
const Way = 'swarmnet-way';
const News = 'swarmnet-news';
const Login = 'swarmnet-login';

/** Folder of the page: a proxy may have it anywhere. */
export const base = new URL('.', document.baseURI);

export function storedToken() {
    return localStorage.getItem(Key) ?? '';
}

/** The token in an address that `swarmnet ui` printed, or the text itself; '' when there is none. */
function tokenIn(text) {
    const named = /[#?&]token=([^&\s]+)/.exec(text);
    const token = (named ? named[1] : text).trim();
    // A web UI token, a JSON web token, or the token of a user or service account.
    return /^([\w-]+(\.[\w-]+){1,2}|swarmnet[_-][\w.-]+)$/.test(token) ? token : '';
}

/** @returns {string} the token in the URL's fragment; '' when there is none */
export function tokenInUrl() {
    return tokenIn(location.hash);
}

/**
 * Keeps the token out of the history. Call it only once the server has answered: until then, a reload or a retry needs
 * the token.
 * @param {string} token
 */
export function removeFromUrl(token) {
    if (token && token === tokenInUrl()) history.replaceState(history.state, '', location.pathname + location.search);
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
    if (!answer.ok) throw await errorOf(answer);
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

async function errorOf(response) {
    const body = await response.json().catch(() => null);
    return new Error(body?.message ?? `HTTP error ${response.status}`);
}

/** The manager talks to the identity provider: the content security policy allows no other server. */
async function requestSignIn(path, body) {
    const options = body && { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(new URL(`api/swarmnet/v1/sign-in${path}`, base), options);
    if (!response.ok) throw await errorOf(response);
    return await response.json();
}

async function redirectToProvider(provider) {
    const RedirectUri = new URL('signin.html', base).href;
    const { Url, State, Verifier } = await requestSignIn(`/${provider}/start`, { RedirectUri });
    sessionStorage.setItem(Login, JSON.stringify({ provider, State, Verifier, RedirectUri }));
    if (!location.pathname.endsWith('/signin.html')) sessionStorage.setItem(Way, location.href);
    location.assign(Url);
}

/** Exchanges the code in the provider's redirect for a token, if this tab started the login. */
async function tokenFromRedirect(query) {
    const login = JSON.parse(sessionStorage.getItem(Login));
    sessionStorage.removeItem(Login);
    history.replaceState(history.state, '', location.pathname);
    if (login?.State !== query.get('state')) throw new Error('this login was not started in this tab');
    if (!query.has('code')) throw new Error(query.get('error_description') ?? query.get('error') ?? 'no code');
    const { Verifier, RedirectUri } = login;
    const grant = { Code: query.get('code'), Issuer: query.get('iss') ?? undefined, Verifier, RedirectUri };
    return (await requestSignIn(`/${login.provider}/token`, grant)).Token;
}

async function showProviders(fail) {
    // Without the list, a token can still be pasted.
    const { Providers = [] } = await requestSignIn('').catch(() => ({}));
    const list = document.getElementById('providers');
    for (const provider of Providers) {
        const button = list.appendChild(document.createElement('button'));
        button.textContent = `Sign in with ${provider}`;
        button.className = 'main';
        button.addEventListener('click', () => redirectToProvider(provider).catch(fail));
    }
    list.hidden = Providers.length === 0;
}

function start(form) {
    const field = form.elements.token;
    const news = document.getElementById('news');
    function fail(error) {
        news.textContent = `Sign-in failed: ${error.message}. Try again.`;
    }
    async function attempt(token) {
        news.textContent = 'Signing in…';
        try {
            const session = await signIn(token);
            removeFromUrl(token);
            if (session) open();
            else if (token.startsWith('swarmnet'))
                news.textContent =
                    'This token is unknown, has expired or was revoked. Ask an administrator for a new one.';
            else
                news.textContent =
                    'This token has expired or was revoked. Run “swarmnet ui” on a manager to get a new URL.';
        } catch (error) {
            fail(error);
        }
    }
    form.addEventListener('submit', event => {
        event.preventDefault();
        const token = tokenIn(field.value);
        if (token) attempt(token);
        else news.textContent = 'This is not a valid token. Paste your token, or the full URL from “swarmnet ui”.';
    });
    news.textContent = sessionStorage.getItem(News) ?? '';
    sessionStorage.removeItem(News);
    const query = new URLSearchParams(location.search);
    const known = tokenInUrl() || storedToken();
    if (query.has('state') && location.pathname.endsWith('/signin.html')) tokenFromRedirect(query).then(attempt, fail);
    else if (known) attempt(known);
    showProviders(fail);
    window.addEventListener('hashchange', () => {
        const token = tokenInUrl();
        if (token) attempt(token);
    });
}

const form = document.getElementById('signin');
if (form) start(form);
