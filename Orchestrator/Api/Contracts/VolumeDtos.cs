using System.Text.Json.Serialization;

namespace Orchestrator.Api.Contracts;

/// <summary>A named local volume of the cluster.</summary>
public sealed record ClusterVolumeDto
{
    public string Name { get; set; } = "";

    /// <summary>Host name of the node to which the volume is bound; empty if it has per-node copies only.</summary>
    public string Node { get; set; } = "";

    public IReadOnlyList<VolumeCopyDto> Copies { get; set; } = [];
}

public sealed record VolumeCopyDto
{
    public const string InUse = "in use";
    public const string Unused = "unused";
    public const string Missing = "missing";
    public const string Stale = "stale";
    public const string Removing = "removing";
    public const string Incomplete = "incomplete";

    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    [JsonPropertyName("NodeID")]
    public string NodeId { get; set; } = "";

    public string Node { get; set; } = "";

    /// <summary><c>ready</c>, <c>unknown</c>, <c>down</c>, <c>drained</c> or <c>removed</c>.</summary>
    public string NodeState { get; set; } = "";

    /// <summary>The name in <c>docker volume ls</c> on the node.</summary>
    public string EngineName { get; set; } = "";

    public string State { get; set; } = "";

    public bool PerNode { get; set; }

    /// <summary>Slots whose data is here, also those that have no task now.</summary>
    public IReadOnlyList<string> Slots { get; set; } = [];

    /// <summary>Tasks that use the copy or wait for it.</summary>
    public IReadOnlyList<string> UsedBy { get; set; } = [];

    /// <summary>Those of <see cref="UsedBy"/> that start elsewhere, without the data, if the node is lost.</summary>
    public IReadOnlyList<string> FailsOver { get; set; } = [];

    /// <summary>The move, backup or restore in progress, such as <c>being moved to node host2</c>.</summary>
    public string? Operation { get; set; }

    public DateTimeOffset CreatedAt { get; set; }

    public string? Warning { get; set; }
}

[JsonSerializable(typeof(ClusterVolumeDto))]
[JsonSerializable(typeof(IReadOnlyList<ClusterVolumeDto>))]
public sealed partial class VolumeJson : JsonSerializerContext
{
    public static VolumeJson Wire { get; } = new(WireJson.CopyOptions());
}
