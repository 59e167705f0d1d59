namespace Orchestrator.Core.Model;

/// <summary>A task's TCP ports, from which the gateway infers the backend port for the service's domains.</summary>
[MessagePackObject]
public sealed record DetectedPorts
{
    /// <summary>Limits the size of a task's status. Two ports are already ambiguous.</summary>
    public const int MaxListening = 8;

    /// <summary>The image's only EXPOSE port, or 80 if that is one of several; otherwise 0.</summary>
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

public enum PortDetection
{
    None = 0,

    /// <summary>The service declares no backend port, so the gateway uses the detected one.</summary>
    Reported = 1,

    /// <summary>Like Reported, but the task is part of an update, and stays Starting until its port is known.</summary>
    Required = 2,

    /// <summary>The backend port is already known. Detection only serves to diagnose a wrong one.</summary>
    Observed = 3,
}
