using System.Diagnostics.Metrics;
using static Orchestrator.Core.Primitives.Instruments;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>Gauges that describe this node. Names and labels match Docker's engine.</summary>
internal static class NodeGauges
{
    public static void AddTo(Meter meter, ApiContext context)
    {
        meter.CreateObservableGauge("engine_daemon_engine_info", () => Engine(context.Node.Engine), null,
            "The information related to the engine and the OS it is running on");
        meter.CreateObservableGauge("engine_daemon_engine_cpus_cpus", () => context.Node.Engine.Cpus + 0L, null,
            "The number of cpus that the host system of the engine has");
        meter.CreateObservableGauge("engine_daemon_engine_memory_bytes", () => context.Node.Engine.MemoryBytes, null,
            "The number of bytes of memory that the host system of the engine has");
        meter.CreateObservableGauge("swarm_node_info", () => Membership(context.Node.Status), null,
            "Information related to the swarm");
        meter.CreateObservableGauge("swarm_node_manager",
            () => context.Node.Status.Role == LocalNodeRole.Manager ? 1L : 0, null,
            "Whether this node is a manager or not");
        meter.CreateObservableGauge("swarm_manager_leader", () => IsLeader(context) ? 1L : 0, null,
            "Indicates if this manager node is a leader");
    }

    private static Measurement<long> Engine(LocalEngine engine) => new(
        1,
        Label("version", engine.DaemonVersion), Label("architecture", engine.Architecture),
        Label("kernel", engine.KernelVersion), Label("os", engine.OperatingSystem), Label("os_type", "linux"),
        Label("os_version", engine.OsVersion));

    private static IEnumerable<Measurement<long>> Membership(LocalNodeStatus status) =>
        status is { ClusterId: { } cluster, NodeId: { } node }
            ? [new(1, Label("swarm_id", cluster.Value), Label("node_id", node.Value))]
            : [];

    private static bool IsLeader(ApiContext context) =>
        context.Manager?.Group.Status.Leader is { } leader && leader == context.Node.Status.NodeId;
}
