using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Differential;

/// <summary>A service and its tasks, as the Docker API returns them.</summary>
internal sealed record ServiceView(JsonNode Json, ImmutableArray<JsonNode> Tasks)
{
    public JsonNode Spec => Json[nameof(Spec)]!;

    public JsonNode? PreviousSpec => Json[nameof(PreviousSpec)];

    public string Name => (string)Spec[nameof(Name)]!;

    public bool IsInStack => Spec["Labels"]?["com.docker.stack.namespace"] is not null;

    public bool IsGlobal => Spec["Mode"]!["Global"] is not null;

    public string? Volume => (string?)Items(Container["Mounts"]).FirstOrDefault()?["Source"];

    /// <summary>Empty for a global service without tasks, whose rollback Swarm mode never marks as completed.</summary>
    public string UpdateState => IsGlobal && !Tasks.Any(IsDesired) ? "" : $"{Json["UpdateStatus"]?["State"]}";

    public bool IsUpdating => UpdateState is "updating" or "rollback_started";

    public bool IsPaused => UpdateState is "paused" or "rollback_paused";

    public string[] Constraints => [.. Items(Spec["TaskTemplate"]!["Placement"]?[nameof(Constraints)]).Select(text => $"{text}")];

    public string[] NetworkIds => [.. Items(Spec["TaskTemplate"]!["Networks"]).Select(network => $"{network["Target"]}")];

    public bool HasPendingTask => Tasks.Any(IsPending);

    /// <summary>A replica, or a node of a global service, should have a running task and has none.</summary>
    public bool HasIdleSlot => Tasks.GroupBy(task => $"{task[IsGlobal ? "NodeID" : "Slot"]}")
        .Any(slot => slot.Any(IsDesired) && !slot.Any(IsRunning));

    /// <summary>No update is progressing, and each task is in its desired state or cannot get there.</summary>
    public bool IsSettled => (!IsUpdating || HasPendingTask) && Tasks.All(IsSettledTask);

    private JsonNode Container => Spec["TaskTemplate"]!["ContainerSpec"]!;

    public static IEnumerable<JsonNode> Items(JsonNode? array) => array?.AsArray().OfType<JsonNode>() ?? [];

    public static bool IsRunning(JsonNode task) => (string?)task["Status"]!["State"] == "running";

    /// <summary>The tasks of this image never start, and are replaced forever.</summary>
    public static bool IsBroken(JsonNode? image) => $"{image}".Contains(":broken", StringComparison.Ordinal);

    /// <summary>The names of its secrets or configs.</summary>
    /// <param name="kind"><c>Secret</c> or <c>Config</c></param>
    public string[] Files(string kind) => [.. Items(Container[$"{kind}s"]).Select(file => $"{file[$"{kind}Name"]}")];

    public string Describe()
    {
        var mode = IsGlobal ? "global" : $"replicas={Spec["Mode"]!["Replicated"]!["Replicas"]}";
        var update = UpdateState is "" or "completed" ? "" : $" update={UpdateState}";
        return $"service {Name} {mode} rule={Spec["Labels"]?["rule"]} constraints={string.Join(',', Constraints)}{update}";
    }

    public string DescribeTasks() => $"{Describe()}: " + string.Join(
        "; ", Tasks.Select(task => $"{task["DesiredState"]} {task["Status"]!["State"]} {task["Status"]!["Err"]}"));

    private static bool IsDesired(JsonNode task) => (string?)task["DesiredState"] is "running" or "ready";

    private static bool IsPending(JsonNode task) =>
        IsDesired(task) && (string?)task["Status"]!["State"] == "pending" && task["Status"]!["Err"] is not null;

    private static bool IsSettledTask(JsonNode task)
    {
        if (!IsDesired(task))
            return !IsRunning(task);
        return IsRunning(task) || IsPending(task) || IsBroken(task[nameof(Spec)]!["ContainerSpec"]!["Image"]);
    }
}
