namespace Orchestrator.Tests.Support.Builders;

/// <summary>Assignments of small tasks.</summary>
internal static class Assignments
{
    public static readonly NodeId Node = new("node000000000000000000001");

    public static TaskId Id(int number) => new($"task{number:000000000000000000000}");

    public static Assignment Of(int number = 1, TaskState desired = TaskState.Running) => new()
    {
        TaskId = Id(number),
        ServiceId = new ServiceId("service000000000000000001"),
        ServiceName = "web",
        Slot = number,
        NodeId = Node,
        Desired = desired,
        StoredStatus = new TaskStatus { State = TaskState.Assigned },
        Template = new TaskTemplate { Container = new ContainerSpec { Image = "web:1" } },
    };

    /// <summary>In slot 1, with a writable bind mount.</summary>
    public static Assignment Writer(int number = 1) => Of(number) with
    {
        Slot = 1,
        Template = new TaskTemplate
        {
            Container = new ContainerSpec { Image = "db:1", Mounts = [new Mount { Type = MountType.Bind, Source = "/srv", Target = "/data" }] },
        },
    };

    /// <summary>On a network of the cluster, at 10.0.1.5.</summary>
    public static Assignment Networked(int number = 1) => Of(number) with
    {
        Networks =
        [
            new AssignedNetwork
            {
                Network = new RoutedNetwork { Id = new NetworkId("net-1"), Number = 1, Name = "my_net" },
                Address = "10.0.1.5",
            },
        ],
    };

    public static AssignmentSet Complete(ulong version, params Assignment[] tasks) =>
        new() { Complete = true, Number = version, Put = [.. tasks] };

    public static AssignmentSet Change(ulong from, params Assignment[] tasks) =>
        new() { AppliesTo = from, Number = from + 1, Put = [.. tasks] };

    public static AssignmentSet Remove(ulong from, params TaskId[] tasks) =>
        new() { AppliesTo = from, Number = from + 1, Removed = [.. tasks] };
}
