using Microsoft.Extensions.Logging;
using Orchestrator.Core.Audit;
using Orchestrator.Core.Plugins;
using Orchestrator.Core.Security;
using Orchestrator.NodeAgent.Backups.RestoreTests;
using Orchestrator.NodeAgent.Logs.Otlp;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Secrets;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.NodeAgent.Traffic;

namespace Orchestrator.NodeAgent;

public sealed record AgentContext(
    AgentOptions Options, IContainerRuntime Runtime, LiveIdentity Identity, TimeProvider Clock)
{
    public required ILoggerFactory Loggers { get; init; }

    /// <summary>The node's overlay networking, which notifies the agent of changes.</summary>
    public required INodeNetwork Network { get; init; }

    /// <summary>Null where tasks do not run on Docker.</summary>
    public TaskSockets? Sockets { get; init; }

    /// <summary>The daemon's audit log, which managers search through a stream.</summary>
    public AuditLog? Audit { get; init; }

    /// <summary>The counters of the node's proxies, which managers read through a stream.</summary>
    public TrafficMeter? Traffic { get; init; }

    public AccessLogReader? AccessLog { get; init; }

    /// <summary>Null unless the logs of tasks are exported over OTLP.</summary>
    public OtlpCollector? LogCollector { get; init; }

    /// <summary>The transport for a stream id; null unless the manager in this process awaits the stream.</summary>
    public Func<string, Stream?> ConnectLocally { get; init; } = _ => null;

    /// <summary>For the advertised address of the manager in this process, its local one; otherwise null.</summary>
    public Func<string, string?> LocalAddressOf { get; init; } = _ => null;

    /// <summary>Null outside of the daemon.</summary>
    internal PluginHost? PluginHost { get; init; }

    public IPlugins Plugins => (IPlugins?)PluginHost ?? NoPlugins.Instance;

    /// <summary>Jitter for retries; not cryptographically secure.</summary>
    public Randomness Randomness { get; init; } = new();

    /// <summary>The host's uptime. Unlike <see cref="Clock"/>, it advances while the host is suspended.</summary>
    public Func<HostUptime> Uptime { get; init; } = HostUptime.Read;

    public Func<TimeProvider, CancellationToken, Task<bool>> IsHostStopping { get; init; } =
        HostShutdown.IsInProgressAsync;

    /// <inheritdoc cref="OomScores.CanLower"/>
    public bool CanLowerOomScore { get; init; } = OomScores.CanLower;

    internal TaskFileStore Files { get; init; } = new(Options.MemoryDirectory);

    internal TestServerSlot TestServer { get; } = new();

    public DateTimeOffset Now => Clock.GetUtcNow();

    public Moment Moment => new(Now, Randomness.Next());
}
