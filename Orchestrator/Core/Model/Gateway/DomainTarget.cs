namespace Orchestrator.Core.Model;

/// <summary>Where the gateway connects to a task with the requests for its domains.</summary>
[MessagePackObject]
public sealed record DomainTarget
{
    /// <summary>The task's IPv4 address on one of its networks.</summary>
    [Key(0)] public string Address { get; init; } = "";

    /// <summary>The ports that the spec determines.</summary>
    [Key(1)] public ImmutableArray<int> Ports { get; init; } = [];

    /// <summary>A route takes its port from the task's <see cref="DetectedPorts"/>.</summary>
    [Key(2)] public bool UsesDetectedPort { get; init; }

    public bool Equals(DomainTarget? other) => other is not null && Address == other.Address
        && UsesDetectedPort == other.UsesDetectedPort && Ports.AsSpan().SequenceEqual(other.Ports.AsSpan());

    public override int GetHashCode() => HashCode.Combine(Address, Ports.Length);
}
