using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Builders;

/// <summary>Objects of a cluster with networks, put into a <see cref="ControlPlane"/> one by one.</summary>
internal static class NetworkedPlane
{
    /// <summary>Creates a cluster that has the <c>ingress</c> network.</summary>
    public static ControlPlane Create()
    {
        var plane = new ControlPlane();
        plane.AddCluster();
        return plane;
    }

    /// <summary>A node with networking support, at 192.0.2.NUMBER.</summary>
    public static Node AddNetworkedNode(this ControlPlane plane, string name, int number) =>
        plane.AddNode(name, node => node with
        {
            Number = number,
            Status = node.Status with { Address = $"192.0.2.{number}" },
            Description = node.Description with { Networking = new NodeNetworking() },
        });

    /// <param name="networks">network names; <paramref name="publishes"/> alone attaches only <c>ingress</c></param>
    public static ServiceId AddNetworkedService(
        this ControlPlane plane, string name, bool publishes = false, params string[] networks) =>
        plane.AddService(name, 0, spec => spec with
        {
            Template = spec.Template with
            {
                Networks = [.. networks.Select(network => new NetworkAttachment { Network = $"net-{network}" })],
            },
            Endpoint = new EndpointSpec { Ports = publishes ? [new PortConfig { Target = 80 }] : [] },
        });

    public static ServiceTask AddNetworkedTask(
        this ControlPlane plane, ServiceId service, string name, string node, TaskState state = TaskState.Running)
    {
        plane.Apply(Change.Create(new ServiceTask
        {
            Id = new TaskId(name),
            ServiceId = service,
            Slot = 1,
            Revision = plane.State.Service(service)!.Revision,
            NodeId = new NodeId(node),
            Status = new TaskStatus { State = state },
            Addresses = [.. plane.NewAddresses(plane.State.SpecOf(service))],
        }));
        return plane.State.Task(new TaskId(name))!;
    }

    public static void ChangeTask(this ControlPlane plane, string name, Func<ServiceTask, ServiceTask> change) =>
        plane.Apply(Change.Update(change(plane.State.Task(new TaskId(name))!)));

    private static ServiceSpec SpecOf(this StateSnapshot state, ServiceId service) =>
        state.Revision(service, state.Service(service)!.Revision)!.Spec;

    /// <summary>Addresses are derived from the state index, so they are unique.</summary>
    private static IEnumerable<NetworkAddress> NewAddresses(this ControlPlane plane, ServiceSpec spec) =>
        plane.State.NetworksOf(spec).Select(network => new NetworkAddress
        {
            Network = network.Id,
            Address = $"10.{network.Number}.{plane.State.Index / 250}.{plane.State.Index % 250}",
        });
}
