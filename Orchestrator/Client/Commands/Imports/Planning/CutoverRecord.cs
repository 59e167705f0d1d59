using System.Text.Json;
using System.Text.Json.Nodes;

namespace Orchestrator.Client.Commands.Imports.Planning;

internal enum CutoverPhase
{
    /// <summary>Swarm is stopping the service. swarmnet has not touched its data.</summary>
    Stopping,

    /// <summary>Swarm's containers have ended, and the volumes' nodes are known. The new service may exist.</summary>
    Switching,

    Moved,

    /// <summary>Rollback: swarmnet's containers have ended, and Swarm starts the service where its data is.</summary>
    Returning,
}

/// <summary>The state of one service's cutover: its move from Docker Swarm to swarmnet. It is a label of the Swarm
/// service, so one update stores it and stops the service, and any client can continue.</summary>
/// <param name="Cluster">id of the swarmnet cluster</param>
/// <param name="Saved">the original values of the fields that a cutover changes</param>
internal sealed record CutoverRecord(CutoverPhase Phase, string Cluster, JsonObject Saved)
{
    public const string Label = "com.swarmnet.import";

    /// <summary>A placement constraint that no node meets, which stops the service. Unlike scaling to zero, it also
    /// stops global services, and keeps the stopped containers with their logs and anonymous volumes.</summary>
    public const string StopConstraint = "node.id==swarmnet-import";

    /// <summary>A fencing token: the Swarm service version read by the last command that locked the service.</summary>
    public ulong? Owner { get; init; }

    public int Running { get; init; }

    /// <summary>For each slot from 1, the id of the Swarm node with its data; empty if it has none.</summary>
    public ImmutableArray<string> SlotNodes { get; init; } = [];

    /// <summary>Ids of the swarmnet services that a rollback removes, to find their tasks afterwards.</summary>
    public ImmutableArray<string> Removed { get; init; } = [];

    public bool HasLeftSwarm => Phase is CutoverPhase.Switching or CutoverPhase.Moved;

    public bool IsRollingBack => Phase == CutoverPhase.Returning;

    public string NodeOf(int slot) => SlotNodes.ElementAtOrDefault(slot - 1) ?? "";

    public static CutoverRecord Begin(JsonObject original, string cluster) => new(
        CutoverPhase.Stopping, cluster, new JsonObject
        {
            ["Mode"] = original["Mode"]?.DeepClone(),
            ["UpdateConfig"] = original["UpdateConfig"]?.DeepClone(),
            ["Placement"] = original["TaskTemplate"]?["Placement"]?.DeepClone(),
        });

    /// <returns>null if the service has no record</returns>
    public static CutoverRecord? Of(JsonObject spec)
    {
        if ((string?)spec["Labels"]?[Label] is not { } text)
            return null;
        try
        {
            if (JsonNode.Parse(text) is JsonObject json && json["saved"] is JsonObject saved
                && saved["Mode"] is JsonObject && saved["Placement"] is null or JsonObject
                && Enum.TryParse<CutoverPhase>((string?)json["phase"], out var phase) && Enum.IsDefined(phase)
                && (string?)json["cluster"] is { } cluster)
                return new(phase, cluster, saved)
                {
                    Owner = (ulong?)json["owner"],
                    Running = (int?)json["running"] ?? 0,
                    SlotNodes = Strings(json["places"]),
                    Removed = Strings(json["removed"]),
                };
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException
            or ArgumentException)
        {
            // Reported below.
        }
        throw new CliException(
            ExitCode.Failed, $"the label {Label} of Swarm service {spec["Name"]} is damaged or from a newer version",
            null, "Use the swarmnet version that began the cutover.");

        static ImmutableArray<string> Strings(JsonNode? list) =>
            [.. (list?.AsArray() ?? []).Select(item => (string?)item ?? "")];
    }

    public static bool HasStopConstraint(TaskDto task) =>
        task.Spec.Placement?.Constraints?.Contains(StopConstraint) == true;

    public JsonObject Restore(JsonObject spec)
    {
        var restored = spec.DeepClone().AsObject();
        restored["Labels"]?.AsObject().Remove(Label);
        restored["Mode"] = Saved["Mode"]!.DeepClone();
        if (Saved["UpdateConfig"] is { } update)
            restored["UpdateConfig"] = update.DeepClone();
        else
            restored.Remove("UpdateConfig");
        // Older engines crash when an update removes the placement of a running task, so an absent one becomes empty.
        restored["TaskTemplate"]!["Placement"] = Saved["Placement"]?.DeepClone() ?? new JsonObject();
        return restored;
    }

    /// <summary>The original spec with this record and more constraints, which apply to all tasks at once.</summary>
    /// <param name="replicas">null for the original number</param>
    /// <param name="perNode">the maximum number of replicas per node; null for the original limit</param>
    public JsonObject Constrain(
        JsonObject spec, IEnumerable<string> constraints, int? replicas = null, int? perNode = null)
    {
        var changed = Store(Restore(spec));
        var placement = changed["TaskTemplate"]!["Placement"]!;
        placement["Constraints"] = List(
            (placement["Constraints"]?.AsArray() ?? []).Select(x => (string)x!).Concat(constraints));
        if (perNode is not null)
            placement["MaxReplicas"] = perNode;
        changed["UpdateConfig"] = new JsonObject
        {
            ["Parallelism"] = 0, ["FailureAction"] = "continue", ["Order"] = "stop-first",
        };
        if (replicas is not null)
            changed["Mode"]!["Replicated"]!["Replicas"] = replicas;
        return changed;
    }

    public JsonObject Store(JsonObject spec)
    {
        var changed = spec.DeepClone().AsObject();
        changed["Labels"] ??= new JsonObject();
        changed["Labels"]![Label] = new JsonObject
        {
            ["phase"] = Phase.ToString(), ["cluster"] = Cluster, ["saved"] = Saved.DeepClone(), ["running"] = Running,
            ["places"] = List(SlotNodes), ["removed"] = List(Removed), ["owner"] = Owner,
        }.ToJsonString();
        return changed;
    }

    private static JsonArray List(IEnumerable<string> texts) => new([.. texts.Select(text => (JsonNode?)text)]);
}
