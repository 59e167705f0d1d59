using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.Tests.Unit.Runtime.Processes;

/// <summary>Task cgroups and their limits. A temporary directory fakes the cgroup file system.</summary>
public sealed class CgroupTests
{
    private static readonly ResourceLimits Limits = new() { MemoryBytes = 64 << 20, NanoCpus = 500_000_000 };

    private readonly TemporaryDirectory _directory = new();

    [TearDown]
    public void TearDown() => _directory.Dispose();

    [Test]
    public void A_memory_limit_disables_swap()
    {
        var group = Group("task", "memory.max", "memory.swap.max", "cpu.max");
        new TaskCgroup([$":{group}"]).Create(Limits);
        Assert.That(Read(group, "memory.max"), Is.EqualTo("67108864"));
        Assert.That(Read(group, "memory.swap.max"), Is.EqualTo("0"));
        Assert.That(Read(group, "cpu.max"), Is.EqualTo("50000 100000"));
    }

    [Test]
    public void With_separate_hierarchies_the_limit_is_of_memory_and_swap_together()
    {
        var group = Group("task", "memory.limit_in_bytes", "memory.memsw.limit_in_bytes");
        new TaskCgroup([$"memory:{group}"]).Create(Limits);
        Assert.That(Read(group, "memory.limit_in_bytes"), Is.EqualTo("67108864"));
        Assert.That(Read(group, "memory.memsw.limit_in_bytes"), Is.EqualTo("67108864"));
    }

    [Test]
    public void A_supervisor_with_a_thread_in_the_group_is_not_a_process_of_the_task()
    {
        var group = Group("task");
        File.WriteAllText(Path.Combine(group, "cgroup.procs"), $"1\n{Environment.ProcessId}\n");
        Assert.That(new TaskCgroup([$"memory:{group}"]).Processes()!.Select(process => process.Pid), Is.EqualTo([1]));
    }

    [Test]
    public void Under_systemd_tasks_run_in_a_delegated_cgroup()
    {
        Group("", "cgroup.controllers", "cgroup.subtree_control");
        var scope = Group("system.slice/swarmnet-tasks.scope", "cgroup.subtree_control");
        File.WriteAllText(Path.Combine(scope, "cgroup.controllers"), "memory\n");
        var host = CgroupHost.Detect(_directory.Path, _ => scope);
        Assert.That(host.GroupsOf(new TaskId("t1")), Is.EqualTo(new[] { $":{scope}/t1" }));
        Assert.That(Read(scope, "cgroup.subtree_control"), Is.EqualTo("+memory"));
        Assert.That(Read(_directory.Path, "cgroup.subtree_control"), Is.Empty, "the root is systemd's");
        Assert.That(host.Unenforced(Limits), Is.EqualTo(new[] { "CPU" }));
    }

    [Test]
    public void Without_a_usable_delegated_cgroup_tasks_run_in_the_swarmnet_cgroup()
    {
        Group("", "cgroup.controllers", "cgroup.subtree_control");
        var locked = Group("locked");
        File.WriteAllText(Path.Combine(locked, "cgroup.controllers"), "memory\n");
        foreach (var scope in new[] { null, locked })
            Assert.That(CgroupHost.Detect(_directory.Path, _ => scope).GroupsOf(new TaskId("t1")),
                Is.EqualTo(new[] { $":{_directory.Path}/swarmnet/t1" }));
    }

    private string Group(string name, params string[] files)
    {
        var path = Directory.CreateDirectory(Path.Combine(_directory.Path, name)).FullName.TrimEnd('/');
        foreach (var file in files)
            File.WriteAllText(Path.Combine(path, file), "");
        return path;
    }

    private static string Read(string group, string file) => File.ReadAllText(Path.Combine(group, file));
}
