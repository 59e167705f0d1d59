using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Plugins;

public sealed record PluginHostOptions(string PluginDirectory, string SocketDirectory, string Hostname)
{
    /// <summary>From the start of the process to its response to the first request.</summary>
    public TimeSpan StartTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>The interval of health probes, and of checks for changed plugin files.</summary>
    public TimeSpan ProbeInterval { get; init; } = TimeSpan.FromSeconds(5);

    public TimeSpan ProbeTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>From SIGTERM to SIGKILL.</summary>
    public TimeSpan StopGrace { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>A run of this length resets the backoff and clears the last failure.</summary>
    public TimeSpan StableAfter { get; init; } = TimeSpan.FromMinutes(5);

    public Backoff Restarts { get; init; } = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30), Jitter: 0);
}
