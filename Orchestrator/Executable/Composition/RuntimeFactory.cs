using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.Executable.Composition;

internal static partial class RuntimeFactory
{
    public const string Docker = "docker";
    public const string Process = "process";

    /// <summary>The choice is made once and stored, so that a restart finds its tasks even if Docker is late.</summary>
    /// <exception cref="RuntimeException">Docker was requested but the engine does not respond</exception>
    public static async Task<string> ChooseAsync(HostContext context, CancellationToken ct)
    {
        if (context.Options.Runtime == RuntimeChoice.Process)
            return Process;
        var probe = await DockerProbe.CheckAsync(EngineOf(context), context.Time, ct);
        if (probe.Usable)
            return Docker;
        if (context.Options.Runtime != RuntimeChoice.Auto)
            throw new RuntimeException(RuntimeFailure.Unavailable, probe.Reason);
        LogNoEngine(context.Logging.CreateLogger(nameof(RuntimeFactory)), probe.Reason);
        return Process;
    }

    public static IContainerRuntime Create(StoredNode node, HostContext context, INodeNetwork network)
    {
        var cluster = new ClusterId(node.ClusterId);
        var logger = context.Logging.For($"Runtime.{node.Runtime}");
        if (node.Runtime == Docker)
        {
            var client = new EngineClient(DockerEndpoint.Parse(EngineOf(context)), context.Time);
            var imagesFile = Path.Combine(context.Paths.Agent, "images.json");
            return new DockerRuntime(
                client, cluster, context.Time, logger, new ImageStore(client, imagesFile, context.Time, logger));
        }
        var options = new ProcessRuntimeOptions(context.Options.DataDirectory, cluster, Environment.ProcessPath!)
        {
            JoinNetworks = (task, pid, attachments, ct) => JoinAsync(network, task, pid, attachments, ct),
        };
        return new ProcessRuntime(options, context.Time, logger);
    }

    /// <summary>Does not require the engine to be running.</summary>
    public static LocalNetworks NetworksOf(HostContext context) => new(
        new EngineClient(DockerEndpoint.Parse(EngineOf(context)), context.Time)
        {
            ResponseTimeout = LocalNetworks.ListTimeout,
        },
        context.Logging.For("Roles.LocalNetworks"));

    public static TaskSockets SocketsOf(HostContext context) =>
        new(context.Options.SocketPath, context.Options.DockerSocket, context.TaskListeners);

    /// <inheritdoc cref="SocketMounts.RenewAsync"/>
    public static async Task RenewSocketMountsAsync(HostContext context, CancellationToken ct)
    {
        using var client = new EngineClient(DockerEndpoint.Parse(EngineOf(context)), context.Time);
        var logger = context.Logging.For("Runtime.Docker.SocketMounts");
        await new SocketMounts(client, SocketsOf(context), context.Time, logger).RenewAsync(ct);
    }

    private static async Task JoinAsync(
        INodeNetwork network, TaskId task, int pid, ImmutableArray<string> attachments, CancellationToken ct)
    {
        try
        {
            await network.JoinAsync(task, pid, attachments, ct);
        }
        catch (NetworkException e)
        {
            throw new RuntimeException(RuntimeFailure.Pending, $"network: {e.Message}", e);
        }
    }

    private static string EngineOf(HostContext context) => $"unix://{context.Options.DockerSocket}";

    [LoggerMessage(LogLevel.Information, "Tasks run as plain processes on this host: {Reason}")]
    private static partial void LogNoEngine(ILogger log, string reason);
}
