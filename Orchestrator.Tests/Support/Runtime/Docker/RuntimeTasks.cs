using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.Tests.Support.Runtime.Docker;

internal static class RuntimeTasks
{
    public static readonly ClusterId Cluster = new("cluster1");

    public static DockerRuntime Runtime(EngineClient client) =>
        new(client, Cluster, TimeProvider.System, NullLogger.Instance);

    /// <summary>A task named <c>web.1.ID</c> whose image is pulled only if missing.</summary>
    public static RuntimeTask Task(string id, ContainerSpec? spec = null) => new(
        new TaskId(id), Cluster, new NodeId("node1"), new ServiceId("service1"), "web", $"web.1.{id}",
        spec ?? new ContainerSpec { Image = "busybox:local" })
    {
        Pull = PullPolicy.Missing,
    };

    public static ContainerSpec Shell(string script) =>
        new() { Image = "busybox:local", Command = ["sh", "-c", script] };
}
