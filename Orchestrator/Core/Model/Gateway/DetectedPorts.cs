using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>The TCP ports that a node has found for a task, from which the port of its domains is inferred.</summary>
[MessagePackObject]
public sealed record DetectedPorts
{
    /// <summary>Limits the size of a task's status. Two ports are already ambiguous.</summary>
    public const int MaxListening = 8;

    /// <summary>The port that the image determines; 0 if it determines none.</summary>
    [Key(0)] public int Exposed { get; init; }

    /// <summary>Ascending, without ports that are bound only to a loopback address.</summary>
    [Key(1)] public ImmutableArray<int> Listening { get; init; } = [];

    public static string Ambiguity(IEnumerable<int> ports) =>
        $"the port for the domains is ambiguous: the task listens on {string.Join(", ", ports)}; set --domain-port";

    public bool Equals(DetectedPorts? other) =>
        other is not null && Exposed == other.Exposed && Listening.AsSpan().SequenceEqual(other.Listening.AsSpan());

    public override int GetHashCode() => HashCode.Combine(Exposed, Listening.Length);
}

/// <summary>The port on which a service's tasks listened before it was scaled to zero.</summary>
[MessagePackObject]
public sealed record LastKnownPort
{
    /// <summary>The <see cref="Service.TemplateRevision"/> of those tasks.</summary>
    [Key(0)] public ulong Revision { get; init; }

    [Key(1)] public int Port { get; init; }
}

/// <summary>Whether a node reports the <see cref="DetectedPorts"/> of a task.</summary>
public enum PortDetection
{
    None = 0,

    Reported = 1,

    /// <summary>The task is part of an update, and does not count as running before its port is clear.</summary>
    Required = 2,

    /// <summary>The service declares its ports. Detection only serves to diagnose a wrong one.</summary>
    Observed = 3,
}
