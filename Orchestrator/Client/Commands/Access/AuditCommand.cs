using System.Globalization;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Access;

internal static class AuditCommand
{
    public static CliCommand Build() => new(
        "audit", "Search the audit logs of all managers for changes, sessions and denials.", RunAsync)
    {
        Examples =
        [
            "swarmnet audit --since 24h", "swarmnet audit --user dev --search exec",
            "swarmnet audit --result denied --format json",
        ],
        Flags =
        [
            Flag.Text("--since", $"Show entries since this time: {TimeSyntax.Examples}", "time"),
            Flag.Text("--until", "Show entries up to this time", "time"),
            Flag.Text("--user", "Show only the entries of this user", "user"),
            Flag.Text("--result", "Show only this result: ok, failed, denied, started, aborted or dropped", "result"),
            Flag.Text("--search", "Show entries whose action, target, request or address contains this text", "text"),
            Flag.Text("--node", "Search this node instead of the managers", "node"),
            Flag.Text("--limit", "Number of newest entries to show (default 100)", "number", "-n"),
            Flag.Format("table, json, or a template like '{{.User}}'"),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var result = await cli.Api.SearchAuditAsync(
        [
            ("since", cli.Time("--since")), ("until", cli.Time("--until")), ("user", cli.Text("--user")),
            ("result", cli.Text("--result")), ("search", cli.Text("--search")), ("node", cli.Text("--node")),
            ("limit", cli.Count("--limit")?.ToString(CultureInfo.InvariantCulture)),
        ], ct);
        new ListView<AuditEntryDto>(
            [
                new("Time", "TIME", entry =>
                    entry.Time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)),
                new("Node", "NODE", entry => entry.Node, IsShown: false),
                new("User", "USER", entry => entry.User),
                new("From", "FROM", entry => entry.From),
                new("Namespace", "NAMESPACE", entry => entry.Namespace),
                new("Action", "ACTION", entry => entry.Action),
                new("Target", "TARGET", entry => entry.Target),
                new("Request", "REQUEST", entry => entry.Request, IsShown: false),
                new("Result", "RESULT", entry => entry.Result),
                new("Status", "STATUS", entry => entry.Status.ToString(CultureInfo.InvariantCulture), IsShown: false),
            ]).Write(cli.Out, result.Entries, cli.Text("--format"));
        await cli.Out.FlushAsync(ct);
        cli.Warn(result.Warnings);
        // A script must not take an incomplete search for proof that nothing happened.
        return result.Warnings.Count == 0 ? ExitCode.Ok : ExitCode.Unreachable;
    }
}
