using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.WebUi;

/// <summary>Creates, lists and revokes the web UI's access tokens (<see cref="PageTokenDto"/>).</summary>
internal static class WebUiCommand
{
    public static CliCommand Build() => new("ui",
        "Open the cluster's web UI in a browser. Through ssh, it keeps a tunnel open until Ctrl-C.", RunAsync)
    {
        Examples =
        [
            "swarmnet ui", "swarmnet ui --read-only --for 720h", "swarmnet ui --ls",
            "swarmnet ui --revoke 3k2v9x0c8a7m5q1w4e6r8t0y2",
        ],
        Flags =
        [
            Flag.Text("--for", "Lifetime of the access token (default 12h)", "duration"),
            Flag.Switch("--read-only", "Create a token that can view everything but change nothing", "--look-only"),
            Flag.Switch("--no-open", "Print the URL without opening a browser or a tunnel"),
            Flag.Switch("--ls", "List the web UI tokens, without their secrets"),
            Flag.Quiet("Only print IDs with --ls"),
            Flag.Text("--format", "Output format of --ls: table, json, or a template like '{{.ID}}'", "format"),
            Flag.List("--revoke", "Revoke a web UI token by its id", "id"),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var createsToken = !cli.IsOn("--ls") && cli.List("--revoke").Count == 0;
        if (!createsToken && (cli.Text("--for") is not null || cli.IsOn("--read-only")))
            cli.Error.WriteLine("Warning: --for and --read-only have no effect with --ls or --revoke");
        if (!cli.IsOn("--ls"))
            ListOutput.WarnOfUnusedFlags(cli);
        foreach (var id in cli.List("--revoke"))
        {
            await cli.Api.RevokeTokenAsync(id, ct);
            cli.Out.WriteLine(id);
        }
        if (cli.IsOn("--ls"))
            await ListAsync(cli, ct);
        else if (createsToken)
            await OpenAsync(cli, ct);
    }

    /// <summary>The column names are released output, so they must not change.</summary>
    private static async Task ListAsync(Invocation cli, CancellationToken ct) => new ListView<PageTokenDto>(
        [
            new("ID", "ID", token => token.Id),
            new("May", "MAY", token => PermissionText(isReadOnly: token.LooksOnly)),
            new("CreatedAt", "CREATED", token => Ages.Ago(token.CreatedAt, cli.Now)),
            new("ExpiresAt", "ENDS IN", token => Ages.Describe(token.ExpiresAt - cli.Now).ToLowerInvariant()),
            new("CreatedTime", token => JsonText.Time(token.CreatedAt)),
            new("ExpiryTime", token => JsonText.Time(token.ExpiresAt)),
        ])
        .Write(cli, await cli.Api.ListTokensAsync(ct), token => token.Id);

    private static string PermissionText(bool isReadOnly) => isReadOnly ? "look" : "change";

    private static async Task OpenAsync(Invocation cli, CancellationToken ct)
    {
        var isReadOnly = cli.IsOn("--read-only");
        var seconds = cli.Parse("--for", ParseSeconds) ?? 0;
        var token = await cli.Api.CreateTokenAsync(
            new() { Seconds = seconds, LooksOnly = isReadOnly, ClientLogin = cli.Context.LoginName() }, ct);
        var url = new Uri(token.Address!);
        var isInteractive = cli.Context.OutIsTerminal && !cli.IsOn("--no-open");
        if (isInteractive && url.IsLoopback && cli.Address.CurrentSsh is not null)
        {
            await RunTunnelAsync(cli, token, url, ct);
            return;
        }
        await PrintAsync(cli, token, token.Address!, isInteractive, ct);
        if (url.IsLoopback && TunnelCommand(cli, url) is { } command)
            cli.Error.WriteLine(
                $"\nThe web UI listens on localhost only. On your own machine, first run:\n    {command}");
    }

    private static async Task RunTunnelAsync(Invocation cli, PageTokenDto token, Uri url, CancellationToken ct)
    {
        using var tunnel = new SshTunnel(cli, url);
        await tunnel.CheckAsync(ct);
        await PrintAsync(cli, token, tunnel.LocalUrl.AbsoluteUri, opensBrowser: true, ct);
        cli.Error.WriteLine($"\nThe tunnel to {cli.Address} stays open until you press Ctrl-C.");
        await tunnel.RunAsync(ct);
    }

    private static async Task PrintAsync(
        Invocation cli, PageTokenDto token, string url, bool opensBrowser, CancellationToken ct)
    {
        var (isOpen, isReadOnly) = (opensBrowser && cli.Context.OpenInBrowser(url), token.LooksOnly);
        cli.Error.WriteLine($"{(isOpen ? "Opening" : "Open")} this URL in a browser. Anyone with the URL "
            + $"can {(isReadOnly ? "view" : "change")} the cluster until {token.ExpiresAt:yyyy-MM-dd HH:mm} UTC:");
        cli.Error.WriteLine();
        await cli.Error.FlushAsync(ct);
        cli.Out.WriteLine(url);
        await cli.Out.FlushAsync(ct);
        if (token.Fingerprint is { } fingerprint)
            cli.Error.WriteLine(
                $"\nThe browser will warn about an untrusted certificate. SHA-256 fingerprint:\n{fingerprint}");
    }

    /// <summary>Rejects 0, which the API would treat as the default lifetime.</summary>
    public static long ParseSeconds(string text) =>
        DurationSyntax.ParseWithDays(text) / 1_000_000_000 is > 0 and var seconds
            ? seconds : throw new FormatException("the lifetime must be at least 1s");

    /// <returns>null if the browser is on the manager itself, as far as the command can tell</returns>
    private static string? TunnelCommand(Invocation cli, Uri url)
    {
        if (cli.Address.CurrentSsh is { } manager)
            return manager.TunnelCommand(url.Host, url.Port);
        return string.IsNullOrEmpty(cli.Context.Variable("SSH_CONNECTION"))
            ? null
            : $"ssh -L {url.Port}:127.0.0.1:{url.Port} {cli.Context.SshDestination()}";
    }
}
