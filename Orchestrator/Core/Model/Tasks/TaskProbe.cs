namespace Orchestrator.Core.Model;

public enum ProbeKind
{
    /// <summary>A shell command inside the task; exit code 0 is a success.</summary>
    Command = 0,

    /// <summary>A GET request to the task; a status from 200 to 399 is a success.</summary>
    Http = 1,

    /// <summary>A TCP connection to the task; an accepted connection is a success.</summary>
    Tcp = 2,

    /// <summary>A program inside the task, without a shell; exit code 0 is a success.</summary>
    Exec = 3,

    /// <summary>A call of <c>grpc.health.v1.Health/Check</c> without TLS; <c>SERVING</c> is a success.</summary>
    Grpc = 4,
}

/// <param name="Target">by kind: shell command, URL of localhost, port, JSON array, or <c>PORT[/SERVICE]</c></param>
/// <param name="Timing">has all timing fields set, and no test</param>
public sealed record TaskProbe(ProbeKind Kind, string Target, HealthCheck Timing)
{
    /// <summary>The headers of an HTTP probe, each as <c>Name: value</c>.</summary>
    public ImmutableArray<string> Headers { get; init; } = [];

    public bool FollowsRedirects { get; init; }

    /// <summary>From the start of the container.</summary>
    public TimeSpan InitialDelay { get; init; }

    public int Successes { get; init; } = 1;
}
