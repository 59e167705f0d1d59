namespace Orchestrator.Tests.Unit.Scheduling;

public sealed class SecurityFiltersTests
{
    private ControlPlane _plane = null!;

    [SetUp]
    public void SetUp() => _plane = new ControlPlane();

    [TestCase("swarmnet.privileged", "true", AgentCapabilities.AllowsPrivileged, "privileged not allowed on 1 node")]
    [TestCase("swarmnet.devices", "/dev/fuse", AgentCapabilities.AllowsDevices, "devices not allowed on 1 node")]
    [TestCase("swarmnet.pid", "host", AgentCapabilities.AllowsHostPid, "host-pid not allowed on 1 node")]
    [TestCase("swarmnet.service-account", "bot", AgentCapabilities.TaskFiles, "not supported on 1 node")]
    public void A_task_waits_until_a_node_allows_its_host_access(string label, string value, AgentCapabilities ability, string reason)
    {
        AddNode("new");
        var service = _plane.AddService("app", 1, spec => spec with { Labels = StringMap.Empty.Add(label, value) });
        Assert.That(TasksOf(service).Single().Status.Error, Does.Contain(reason));

        _plane.ChangeNode("new", node => node with { Description = node.Description with { Capabilities = ability } });
        Assert.That(TasksOf(service).Single().NodeId, Is.EqualTo(new NodeId("new")));
    }

    [Test]
    public void A_restricted_service_is_never_placed_on_a_process_node()
    {
        AddNode("bare", "process");
        var free = _plane.AddService("free", 1);
        var restricted = _plane.AddService("restricted", 1, spec => spec with { Restrictions = HostRestrictions.NoProcessRuntime });
        Assert.That(TasksOf(free).Single().NodeId, Is.Not.Null);
        Assert.That(TasksOf(restricted).Single().Status.Error, Does.Contain("no permission for the process runtime on 1 node"));

        AddNode("engine");
        _plane.UpdateService(free, spec => spec with { Restrictions = HostRestrictions.NoProcessRuntime, Mode = new() { Replicas = 4 } });
        var global = _plane.AddService("global", 0, spec => spec with
        {
            Restrictions = HostRestrictions.NoProcessRuntime, Mode = new() { Kind = ModeKind.Global },
        });
        Assert.That(TasksOf(free).Count(task => task.NodeId?.Value == "engine"), Is.EqualTo(3), "the current spec counts too");
        Assert.That(TasksOf(global).Concat(TasksOf(restricted)).Select(task => task.NodeId?.Value), Is.All.EqualTo("engine"));
    }

    private void AddNode(string name, string runtime = "docker") =>
        _plane.AddNode(name, node => node with { Description = node.Description with { Runtime = runtime } });

    private ServiceTask[] TasksOf(ServiceId service)
    {
        _plane.Settle();
        return [.. _plane.State.TasksOf(service).Values];
    }
}
