using Orchestrator.Client.Contexts;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Syntax;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Contexts;

internal static class ContextLogin
{
    private static readonly TimeSpan LoginTimeout = TimeSpan.FromMinutes(10);

    /// <summary>Added to the polling interval after <c>slow_down</c>, as RFC 8628 requires.</summary>
    private static readonly TimeSpan Slowdown = TimeSpan.FromSeconds(5);

    public static CliCommand Build() => new(
        "context login", "Log in to a cluster with an OpenID Connect identity provider.", LoginAsync)
    {
        Examples = ["swarmnet context login prod", "swarmnet context login --device"],
        Usage = ArgumentSyntax.Optional("[NAME]"),
        Flags =
        [
            Flag.Text("--provider", "Identity provider, if the cluster has several", "name"),
            Flag.Switch("--device", "Show a code to enter on another device, for example in an ssh session"),
            Flag.Text("--port", "Loopback port that receives the browser's redirect (default: any free one)", "port"),
        ],
    };

    public static CliCommand BuildLogout() => new("context logout", "Delete the tokens of a login.", LogoutAsync)
    {
        Examples = ["swarmnet context logout prod"], Usage = ArgumentSyntax.Optional("[NAME]"),
    };

    private static string NameOf(Invocation cli) => cli.Arguments is [var name] ? name : ContextListing.Current(cli);

    private static async Task LoginAsync(Invocation cli, CancellationToken ct)
    {
        var (store, name) = (ContextStore.Of(cli.Context), NameOf(cli));
        if (cli.IsOn("--device") && cli.Has("--port"))
            throw CliException.Usage("--device and --port cannot be used together");
        var saved = RequireLoginPossible(name, store.Read(name));
        using var client = new SignInClient(name, saved, cli.Context.Clock);
        var provider = ChooseProvider(cli, await client.ListProvidersAsync(ct), saved.Login?.Provider);
        using var deadline = new Deadline(LoginTimeout, cli.Context.Clock, ct);
        SignInResultDto result;
        try
        {
            result = await (cli.IsOn("--device")
                ? WithDeviceCodeAsync(cli, client, provider, deadline.Token)
                : WithBrowserAsync(cli, client, provider, deadline.Token));
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new CliException(
                ExitCode.NotConverged, $"the login was not completed within {LoginTimeout.TotalMinutes:0} minutes");
        }
        using var storeLock = await store.LockAsync(ct);
        saved = RequireLoginPossible(name, store.Read(name));
        store.Write(name, saved with { Login = SavedLogin.Of(provider, result, cli.Now) });
        cli.Out.WriteLine($"Logged in as {result.User}");
        if (result.RefreshToken is null)
            cli.Error.WriteLine(
                $"The provider issued no refresh token, so the login ends in {result.Seconds / 60} minutes. "
                + "Most providers issue one only if the client requests, and may use, the scope offline_access.");
    }

    private static ClusterContext RequireLoginPossible(string name, ClusterContext saved)
    {
        if (saved.CaCertificate is null)
            throw CliException.Usage(
                $"context {name} does not use TLS", null,
                $"Set it up: swarmnet context update {name} --host tcp://MANAGER:2376 --ca-cert FILE");
        if ((saved.Certificate ?? saved.Token) is not null)
            throw new CliException(
                ExitCode.Conflict, $"context {name} has a credential, which a login would replace", null,
                "Create another context for the login: swarmnet context create --help");
        return saved;
    }

    private static string ChooseProvider(Invocation cli, IReadOnlyList<string> providers, string? last)
    {
        if (providers.Count == 0)
            throw new CliException(
                ExitCode.Failed, "this cluster has no identity provider for logins", null,
                "An administrator adds one with: swarmnet identity-provider create");
        return cli.Choice("--provider", [.. providers])
            ?? providers.FirstOrDefault(name => providers.Count == 1 || name == last)
            ?? throw CliException.Usage(
                "this cluster has several identity providers", null,
                $"Choose one with --provider: {string.Join(", ", providers)}");
    }

    private static async Task<SignInResultDto> WithBrowserAsync(
        Invocation cli, SignInClient client, string provider, CancellationToken ct)
    {
        var port = (int?)cli.Parse("--port", PublishSyntax.ParsePort) ?? 0;
        await using var listener = await RedirectListener.StartAsync(port, ct);
        var start = await client.StartAsync(provider, listener.Url, ct);
        var redirect = listener.ReceiveAsync(start.State ?? "", ct);
        cli.Error.WriteLine(cli.Context.OpenInBrowser(start.Url)
            ? "Continue in the browser. If none opens, use this URL:"
            : "Open this URL in a browser on this host, or run the command with --device:");
        cli.Error.WriteLine(start.Url);
        var query = await redirect;
        if (query["code"] is not { } code)
            throw new CliException(ExitCode.Failed, TerminalText.EscapeLine(
                $"identity provider {provider} refused the login: {query["error"]} {query["error_description"]}"));
        return await client.RedeemAsync(provider, new SignInGrantDto
        {
            Code = code, Verifier = start.Verifier, RedirectUri = listener.Url, Issuer = query["iss"],
        }, ct);
    }

    private static async Task<SignInResultDto> WithDeviceCodeAsync(
        Invocation cli, SignInClient client, string provider, CancellationToken ct)
    {
        var start = await client.StartAsync(provider, redirectUri: null, ct);
        cli.Error.WriteLine($"Open this URL on any device, and enter or confirm the code {start.UserCode}:");
        cli.Error.WriteLine(start.Url);
        var interval = TimeSpan.FromSeconds(start.IntervalSeconds);
        while (true)
            if (await Poller.RetryAsync(cli.Context.Clock, cli.Error.WriteLine, RedeemAsync, ct) is { } result)
                return result;

        async Task<SignInResultDto?> RedeemAsync()
        {
            await Task.Delay(interval, cli.Context.Clock, ct);
            try
            {
                var result = await client.RedeemAsync(
                    provider, new SignInGrantDto { DeviceCode = start.DeviceCode, Verifier = start.Verifier }, ct);
                return result.Pending ? null : result;
            }
            catch (CliException e) when (e.Code == ErrorCodes.RateLimited)
            {
                interval += Slowdown;
                return null;
            }
        }
    }

    private static async Task LogoutAsync(Invocation cli, CancellationToken ct)
    {
        var (store, name) = (ContextStore.Of(cli.Context), NameOf(cli));
        using var storeLock = await store.LockAsync(ct);
        var saved = store.Read(name);
        store.Write(name, saved with { Login = null });
        cli.Out.WriteLine(saved.Login is null ? $"Context {name} has no login" : $"Logged out of context {name}");
    }
}
