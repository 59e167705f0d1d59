using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>The status of a daemon with <c>--discovery</c>. An empty string means no problem.</summary>
public sealed record DiscoveryDiagnostics
{
    public required string Url { get; init; }

    public int AddressCount { get; init; }

    public string IgnoredEntries { get; init; } = "";

    /// <summary>Why the source cannot be read.</summary>
    public string Error { get; init; } = "";

    /// <summary>Null unless an unattended join is pending; empty during its first attempt.</summary>
    public string? JoinProblem { get; init; }

    /// <summary>The file that prevents an unattended join, if there is one.</summary>
    public string? FormerNodeFile { get; init; }

    public string LeaderSearchProblem { get; init; } = "";

    public string RegistrationProblem { get; init; } = "";
}

internal static class DiscoveryDiagnosis
{
    private const string Check = "discovery";
    private const string Consequence = "new nodes cannot join, and nodes cannot find managers that have moved";

    public static IEnumerable<Finding> Of(DiscoveryDiagnostics diagnostics)
    {
        if (diagnostics.JoinProblem is "")
            yield return new Finding(Severity.Warn, "join", "this host is trying to join a cluster",
                "it runs no tasks until it has joined", "run swarmnet doctor again in a moment");
        else if (diagnostics.JoinProblem is { } problem)
            yield return new Finding(Severity.Error, "join", $"this host cannot join a cluster yet: {problem}",
                "it runs no tasks until it has joined; the daemon keeps retrying",
                "check --join-token-file and --discovery, and that a manager runs and can be reached");
        if (diagnostics.FormerNodeFile is { } file)
            yield return new Finding(Severity.Warn, "join", "this host left its cluster or was removed from it",
                "it does not join automatically, although --join-token-file is set",
                $"to join again, delete {file} or run swarmnet join");
        yield return OfSource(diagnostics);
        if (diagnostics.RegistrationProblem.Length > 0)
            yield return new Finding(Severity.Warn, Check,
                $"this manager cannot register itself: {diagnostics.RegistrationProblem}",
                "its entry expires, and other nodes cannot discover it",
                "check that the store runs, and that the credentials in --discovery-opt allow writes");
        if (diagnostics.LeaderSearchProblem.Length > 0)
            yield return new Finding(Severity.Error, Check,
                $"this node cannot find the leader: {diagnostics.LeaderSearchProblem}",
                "its tasks keep running, but it receives no changes",
                $"check that a quorum of managers runs, and that {diagnostics.Url} lists their addresses");
    }

    private static Finding OfSource(DiscoveryDiagnostics diagnostics) => diagnostics switch
    {
        { Error.Length: > 0 } => new Finding(Severity.Warn, Check,
            $"cannot read {diagnostics.Url}: {diagnostics.Error}", Consequence,
            "check the source, --discovery and --discovery-opt"),
        { IgnoredEntries.Length: > 0 } => new Finding(Severity.Warn, Check,
            $"{diagnostics.Url}: {diagnostics.IgnoredEntries}", "such entries are ignored", "correct or remove them"),
        { AddressCount: 0 } => new Finding(Severity.Warn, Check, $"{diagnostics.Url} lists no managers",
            Consequence, "add the managers' addresses; for a store, start the managers with the same --discovery"),
        { AddressCount: 1 } => new Finding(Severity.Ok, Check, $"{diagnostics.Url} lists 1 address"),
        _ => new Finding(Severity.Ok, Check, $"{diagnostics.Url} lists {diagnostics.AddressCount} addresses"),
    };
}
