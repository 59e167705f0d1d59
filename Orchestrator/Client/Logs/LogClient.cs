using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Logs;

internal static class LogClient
{
    public static Task<Stream> StreamLogsAsync(
        this ApiClient api, LogTarget target, LogSelection selection, bool details, CancellationToken ct)
    {
        var collection = target.Scope switch
        {
            LogScope.Service => "services",
            LogScope.Task => "tasks",
            LogScope.Stack => "swarmnet/v1/stacks",
        };
        var path = ApiQuery.With(
            ApiQuery.Path(collection, target.Name, "/logs"), ("stdout", "1"), ("stderr", "1"),
            ("follow", selection.Follow ? "1" : null), ("since", selection.Since), ("until", selection.Until),
            ("grep", selection.Grep),
            ("regex", selection.Regex), ("timestamps", selection.Timestamps ? "1" : null), ("tail", selection.Tail),
            ("task", selection.Task), ("details", details ? "1" : null), ("container", selection.Container),
            ("all-containers", selection.AllContainers ? "1" : null), ("gaps", "1"));
        return api.StreamAsync(path, ct);
    }
}

internal enum LogScope
{
    Service,
    Task,
    Stack,
}

internal sealed record LogTarget(LogScope Scope, string Name);

/// <param name="Task">a slot, node or task id</param>
internal sealed record LogSelection(
    bool Follow, string? Since, string? Until, string? Grep, string? Regex, bool Timestamps, string Tail,
    string? Task = null)
{
    public string? Container { get; init; }

    public bool AllContainers { get; init; }

    /// <summary>The log then includes the tasks and services that only the archive has.</summary>
    public bool HasPeriod => Since is not null || Until is not null;

    public bool SelectsContainers => AllContainers || Container is not null;
}
