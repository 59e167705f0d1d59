namespace Orchestrator.Client.Commands.Webhooks;

internal static class EventWebhookCreate
{
    public static CliCommand Build() => new(
        "webhook create", "Create a webhook that receives cluster events.", RunAsync)
    {
        Examples =
        [
            "swarmnet webhook create --url https://HOST/PATH --event task.failed --event 'service.*' alarm",
            "swarmnet webhook create --url https://HOST/PATH --event '*' --filter service=web web-news",
            "swarmnet webhook create --url nats://HOST:4222 --nats-creds-file FILE --event '*' queue",
            "swarmnet webhook create --url https://HOST/PATH --payload slack --event 'problem.*' chat",
            "swarmnet webhook create --url https://HOST/PATH --heartbeat 1m monitor",
        ],
        Usage = ArgumentSyntax.Exactly(1, "NAME"),
        Flags =
        [
            Flag.Text(
                "--url", "Receiver: https://HOST/PATH, plugin://NAME, or comma-separated nats:// or tls:// servers",
                "url"),
            Flag.List("--event", "Events to send: task.failed, service.*, or * for all; can be repeated", "event"),
            Flag.Filter("type, event, service, node, task, network, secret, config, label"),
            Flag.Text("--heartbeat", "Call the URL at this interval while the cluster has a leader", "duration"),
            Flag.Text("--secret-file", "File with the secret used to sign requests (default: generated)", "file"),
            Flag.Switch("--allow-local", "Allow a URL that points to the manager itself or a link-local address"),
            Flag.Text("--payload", "Format of HTTP requests: cloudevents (default) or slack", "format"),
            Flag.Text("--nats-subject", "Prefix of the NATS subjects (default: swarmnet)", "subject"),
            Flag.Text("--nats-token-file", "File with the token for NATS", "file"),
            Flag.Text("--nats-user", "Username for NATS; requires --nats-password-file", "name"),
            Flag.Text("--nats-password-file", "File with the password for NATS", "file"),
            Flag.Text("--nats-creds-file", "NATS credentials file with a user's JWT and NKey seed", "file"),
            Flag.Text("--nats-ca-file", "PEM file with the CAs of the NATS servers; makes TLS mandatory", "file"),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        if (cli.Text("--url") is not { Length: > 0 } url)
            throw CliException.Usage("--url is required", "in \"swarmnet webhook create\"");
        var request = new HookSpecDto
        {
            Name = cli.Arguments[0],
            Url = url,
            Events = cli.List("--event"),
            Filters = [.. cli.Filters().Select(filter => $"{filter.Key}={filter.Value}")],
            Secret = Read(cli, "--secret-file"),
            AllowLocal = cli.IsOn("--allow-local"),
            Payload = cli.Choice("--payload", "cloudevents", "slack"),
            Nats = NatsOf(cli),
            Heartbeat = cli.Parse("--heartbeat", DurationSyntax.ParseWithDays),
        };
        var response = await cli.Api.CreateEventWebhookAsync(request, ct);
        if (response.Secret is null)
        {
            cli.Out.WriteLine(response.Id);
            return;
        }
        cli.Error.WriteLine("The receiver uses this secret to verify request signatures. It is shown only once:");
        await cli.Error.FlushAsync(ct);
        cli.Out.WriteLine(response.Secret);
    }

    private static HookNatsDto? NatsOf(Invocation cli)
    {
        var nats = new HookNatsDto
        {
            Subject = cli.Text("--nats-subject"),
            Token = Read(cli, "--nats-token-file"),
            User = cli.Text("--nats-user"),
            Password = Read(cli, "--nats-password-file"),
            Creds = Read(cli, "--nats-creds-file"),
            CaCertificate = Read(cli, "--nats-ca-file"),
        };
        return nats == new HookNatsDto() ? null : nats;
    }

    private static string? Read(Invocation cli, string flag) => cli.Text(flag) is { } path
        ? UserFile.Read("the file", $"{flag} {path}",
            () => UserFile.NonEmpty(TextFile.Decode(cli.Context.ReadFile(path)).Trim()))
        : null;
}
