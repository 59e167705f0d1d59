namespace Orchestrator.Model;

/// <summary>How a running task is probed.</summary>
public enum ProbeWay
{
    /// <summary>A shell command inside the task; exit code 0 is a success.</summary>
    Command = 0,

    /// <summary>A GET request to the task; a status from 200 to 399 is a success.</summary>
    Http = 1,

    /// <summary>A TCP connection to the task; an accepted connection is a success.</summary>
    Tcp = 2,
}

/// <summary>A readiness or liveness probe.</summary>
/// <param name="Target">the command, a URL with the host <c>localhost</c>, or a port</param>
/// <param name="Times">has all timing fields set, and no test</param>
public sealed record TaskProbe(ProbeWay Way, string Target, HealthCheck Times);
