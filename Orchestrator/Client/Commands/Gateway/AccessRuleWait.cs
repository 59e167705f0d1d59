using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Gateway;

/// <summary>Waits until the connected nodes enforce the access rules that a command may have narrowed, and names the
/// other nodes. Without such rules, it returns after one request.</summary>
internal static class AccessRuleWait
{
    /// <summary>Longer than the default heartbeat timeout, after which a node counts as not connected.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan FirstInterval = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromMilliseconds(500);

    public static Task ForServiceAsync(Invocation cli, string service, CancellationToken ct) =>
        cli.IsOn("--detach") ? Task.CompletedTask : WaitAsync(cli, ("service", service), ct);

    public static Task ForStackAsync(Invocation cli, string stack, CancellationToken ct) =>
        cli.IsOn("--detach") ? Task.CompletedTask : WaitAsync(cli, ("stack", stack), ct);

    public static Task ForAppliedAsync(Invocation cli, CancellationToken ct) =>
        WaitAsync(cli, ("stack", StackNames.Applied), ct);

    public static Task ForSecretAsync(Invocation cli, string id, CancellationToken ct) =>
        WaitAsync(cli, ("secret", id), ct);

    /// <summary>For the gateway's settings, which concern the services of every namespace.</summary>
    public static Task ForGatewayAsync(Invocation cli, CancellationToken ct) => WaitAsync(cli, subject: ("", null), ct);

    /// <exception cref="CliException">a connected node has not confirmed the rules in time</exception>
    private static async Task WaitAsync(Invocation cli, (string, string?) subject, CancellationToken ct)
    {
        await cli.Out.FlushAsync(ct);
        PendingNodesDto? pending = null;
        var poller = new Poller(cli.Context.Clock, FirstInterval, cli.Error.WriteLine)
        {
            MaxInterval = MaxInterval, Limit = Limit,
        };
        var isApplied = await poller.UntilAsync(async () =>
        {
            // The first index is kept, because later changes would keep a busy cluster behind. A manager of 0.7 lacks
            // the route, and a role may change secrets without reading services.
            pending = await OptionalCall.TryAsync(
                () => cli.Api.ListPendingNodesAsync(subject, pending?.Index, ct), e => e.Status is 403 or 404);
            return pending is not { Connected.Count: > 0 };
        }, ct);
        if (pending is { Disconnected: [_, ..] disconnected })
            cli.WarnOnce("these nodes are not connected, and may keep earlier access rules until they are back: "
                + Names(disconnected));
        if (!isApplied)
            throw new CliException(
                ExitCode.NotConverged,
                $"the access rules are stored, but were not confirmed within {DurationSyntax.Format(Limit)}",
                pending is null ? null : $"These nodes may still apply earlier rules: {Names(pending.Connected)}",
                "See: swarmnet doctor");
    }

    private static string Names(IEnumerable<string> nodes) => SanitizedText.Of(string.Join(", ", nodes));
}
