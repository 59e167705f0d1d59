using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Logs;

/// <summary>API calls for the logs of services, tasks and stacks.</summary>
internal static class LogClient
{
    public static Task<Stream> StreamLogsAsync(
        this ApiClient api, LogTarget target, LogSelection lines, bool details, CancellationToken ct)
    {
        var collection = target.Scope switch
        {
            LogScope.Service => "services",
            LogScope.Task => "tasks",
            LogScope.Stack => "swarmnet/v1/stacks",
        };
        var path = ApiQuery.With(
            ApiQuery.Path(collection, target.Name, "/logs"), ("stdout", "1"), ("stderr", "1"),
            ("follow", lines.Follow ? "1" : null), ("since", lines.Since), ("until", lines.Until), ("grep", lines.Grep),
            ("regex", lines.Regex), ("timestamps", lines.Timestamps ? "1" : null), ("tail", lines.Tail),
            ("task", lines.Task), ("details", details ? "1" : null), ("container", lines.Container),
            ("all-containers", lines.AllContainers ? "1" : null));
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

    public bool SelectsContainers => AllContainers || Container is not null;
}
