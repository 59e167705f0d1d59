using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Support.Runtime.Processes;

namespace Orchestrator.Tests.Integration.Runtime.Processes;

/// <summary>Real processes with mounts. The targets below <see cref="_top"/> never exist on the host.</summary>
[Parallelizable(ParallelScope.None)]
[Category("Lab"), Category("Component")]
public sealed class ProcessVolumeTests
{
    private static readonly VolumeReference Data = new() { Name = "data", EngineName = "data", Id = "id1" };
    private readonly string _top = $"/swarmnet-test-{Guid.NewGuid():N}";
    private ProcessHost _host = null!;

    [SetUp]
    public void SetUp()
    {
        if (!Environment.IsPrivilegedProcess)
            Assert.Ignore("mounts of processes need root");
        _host = new ProcessHost();
    }

    [TearDown]
    public async Task TearDown()
    {
        if (_host is not null)
            await _host.DisposeAsync();
    }

    [Test]
    public async Task A_volume_belongs_to_the_user_outlives_the_task_and_leaves_no_directory_on_the_host()
    {
        var writer = With($"echo kept >file; mkdir {_top}/other 2>/dev/null || pwd", Volume($"{_top}/db"));
        writer = writer with { Container = writer.Container with { User = "1234:1234", Dir = $"{_top}/db" } };
        Assert.That(await OutputAsync(writer), Is.EqualTo($"{_top}/db\n"));
        await _host.Runtime.RemoveAsync(writer.TaskId.Value, default);

        var target = $"/var/lib{_top}";
        var reader = With(
            $"cat {target}/file; stat -c %u {target}; touch {target}/x 2>/dev/null || echo read-only",
            Volume(target) with { ReadOnly = true });
        Assert.That(await OutputAsync(reader), Is.EqualTo("kept\n1234\nread-only\n"));
        Assert.That(Path.Exists(_top) || Path.Exists(target), Is.False);
        var listed = (await _host.Runtime.DescribeAsync(default)).Volumes!.Volumes;
        Assert.That(listed, Is.EqualTo(new[] { new EngineVolume { Name = "data", Id = "id1", IsLocal = true } }));
    }

    [Test]
    public async Task Subpaths_nested_targets_host_directories_and_anonymous_volumes_work_together()
    {
        var data = await _host.Runtime.CreateVolumeAsync(Data, default);
        await File.WriteAllTextAsync(Path.Combine(data, "app.conf"), "conf\n");
        var shared = Directory.CreateDirectory(Path.Combine(_host.DataDir, "shared")).FullName;
        var task = With(
            $"cd {_top}; echo 1 >a/in/one; echo 2 >a/two; echo 3 >b/three; cat app.conf b/three",
            Volume($"{_top}/a/in", "x/y"),
            new Mount { Type = MountType.Bind, Source = shared, Target = $"{_top}/a" },
            Volume($"{_top}/app.conf", "app.conf"),
            new Mount { Type = MountType.Volume, Target = $"{_top}/b" });
        Assert.That(await OutputAsync(task), Is.EqualTo("conf\n3\n"));
        Assert.That(await File.ReadAllTextAsync(Path.Combine(data, "x/y/one")), Is.EqualTo("1\n"));
        Assert.That(await File.ReadAllTextAsync(Path.Combine(shared, "two")), Is.EqualTo("2\n"));
    }

    [TestCase(true, "0 755\n")]
    [TestCase(false, "1234 755\n")]
    public async Task An_existing_volume_keeps_its_mode_and_with_data_or_a_waiting_writer_its_owner(bool hasData, string expected)
    {
        var data = await _host.Runtime.CreateVolumeAsync(Data, default);
        if (hasData)
            await File.WriteAllTextAsync(Path.Combine(data, "file"), "");
        var open = Volume(_top) with { Volume = new() { Labels = StringMap.Empty.Add("swarmnet.world-writable", "true") } };
        await _host.Runtime.PrepareAsync(As("1234:1234"), default);
        Assert.That(await OutputAsync(As("1235:1235")), Is.EqualTo(expected));

        RuntimeTask As(string user)
        {
            var task = With($"stat -c '%u %a' {_top}", open);
            return task with { Container = task.Container with { User = user } };
        }
    }

    [Test]
    public async Task A_named_volume_is_mounted_without_setuid_and_devices() => Assert.That(
        await OutputAsync(With($"grep ' {_top} ' /proc/self/mountinfo | cut -d ' ' -f 6", Volume(_top))), Does.StartWith("rw,nosuid,nodev"));

    [Test]
    public async Task A_subpath_that_is_a_link_is_rejected()
    {
        Directory.CreateSymbolicLink(
            Path.Combine(await _host.Runtime.CreateVolumeAsync(Data, default), "out"), _host.DataDir);
        var failure = (await Assert.ThrowsAsync<RuntimeException>(() => _host.StartAsync(With("true", Volume(_top, "out")))))!;
        Assert.That(failure.Failure, Is.EqualTo(RuntimeFailure.Rejected));
        Assert.That(failure.Message, Does.Contain("out in the subpath out is a symbolic link"));
    }

    [Test]
    public async Task Commands_see_the_volume_which_is_removed_only_after_the_task_has_stopped()
    {
        var id = await _host.StartAsync(With($"echo inside >{_top}/file; echo up; exec sleep 600", Volume(_top)));
        await _host.FirstLineAsync(id);
        var end = await _host.Runtime.ExecuteAsync(id, ["cat", $"{_top}/file"], ProcessHost.Patience, default);
        Assert.That(end, Is.EqualTo(new ExecResult(0, "inside")));

        var failure = (await Assert.ThrowsAsync<RuntimeException>(() => _host.Runtime.RemoveVolumeAsync(Data, default)))!;
        Assert.That(failure.Failure, Is.EqualTo(RuntimeFailure.Pending));
        Assert.That(await _host.Runtime.FindVolumeUserAsync(Data, default), Is.EqualTo(id));
        await _host.Runtime.StopAsync(id, TimeSpan.Zero, default);
        Assert.That(await _host.Runtime.FindVolumeUserAsync(Data, default), Is.Null);
        await _host.Runtime.RemoveVolumeAsync(Data with { Id = "other" }, default);
        Assert.That(await _host.Runtime.LocateVolumeAsync(Data, default), Is.Not.Null);
        await _host.Runtime.RemoveVolumeAsync(Data, default);
        Assert.That(Directory.GetFileSystemEntries(Path.Combine(_host.DataDir, "volumes")), Is.Empty);
    }

    [Test]
    public async Task A_task_that_shares_a_network_sees_only_the_volumes_that_it_asks_for()
    {
        var owner = With($"touch {_top}/file; echo up; exec sleep 600", Volume(_top)) with
        {
            NodeNetwork = NodeNetworks.None,
        };
        await _host.FirstLineAsync(await _host.StartAsync(owner));
        var script = $"ls {_top} 2>/dev/null; grep -c : /proc/net/dev";
        var network = new Dependency("web") { Network = true };
        var interfaces = await OutputAsync(With(script) with { Shared = [new(owner.TaskId, network)] });
        Assert.That(interfaces, Does.Not.Contain("file"));
        Assert.That(
            await OutputAsync(With(script) with { Shared = [new(owner.TaskId, network with { Volumes = true })] }),
            Is.EqualTo($"file\n{interfaces}"));
    }

    [Test]
    public async Task A_deleted_volume_is_never_replaced_by_an_empty_one()
    {
        var prepared = await _host.Runtime.PrepareAsync(With("true", Volume(_top)), default);
        Directory.Delete((await _host.Runtime.LocateVolumeAsync(Data, default))!);

        var started = (await Assert.ThrowsAsync<RuntimeException>(() => _host.Runtime.StartAsync(prepared, default)))!;
        Assert.That(started.Message, Does.Contain("volume data was deleted"));
        var next = With("true", Volume(_top)) with { RequiredVolumes = [Data] };
        var waiting = (await Assert.ThrowsAsync<RuntimeException>(() => _host.Runtime.PrepareAsync(next, default)))!;
        Assert.That(waiting.Failure, Is.EqualTo(RuntimeFailure.Pending));
        Assert.That(await _host.Runtime.LocateVolumeAsync(Data, default), Is.Null);
    }

    [Test]
    public async Task A_volume_with_another_id_keeps_its_name()
    {
        await _host.Runtime.CreateVolumeAsync(Data, default);
        var other = Data with { Id = "id2" };
        var failure = (await Assert.ThrowsAsync<RuntimeException>(() => _host.Runtime.CreateVolumeAsync(other, default)))!;
        Assert.That(failure.Failure, Is.EqualTo(RuntimeFailure.Rejected));
        Assert.That(await _host.Runtime.LocateVolumeAsync(other, default), Is.Null);
    }

    [TestCaseSource(nameof(Unusable))]
    public async Task An_unusable_mount_is_rejected_and_creates_no_volume(Mount mount, string reason)
    {
        var task = With("true", Volume("/first"), mount);
        var failure = (await Assert.ThrowsAsync<RuntimeException>(() => _host.Runtime.PrepareAsync(task, default)))!;
        Assert.That(failure.Failure, Is.EqualTo(RuntimeFailure.Rejected));
        Assert.That(failure.Message, Does.Contain(reason));
        Assert.That(Path.Combine(_host.DataDir, "volumes"), Does.Not.Exist);
    }

    private static TestCaseData[] Unusable() =>
    [
        new(Volume("/usr/bin/"), "choose another target"),
        new(Volume("/x", "a/../.."), "must be relative"),
        new(Volume("/x") with { Source = "../up" }, "invalid volume name"),
        new(Volume("/x") with { Volume = new() { Driver = new() { Name = "nfs" } } }, "volume drivers"),
        new(new Mount { Type = MountType.Tmpfs, Target = "/x" }, "tmpfs mounts"),
        new(new Mount { Type = MountType.Bind, Source = "/no/such", Target = "/x" }, "no directory /no/such"),
    ];

    private static Mount Volume(string target, string subpath = "") => new()
    {
        Type = MountType.Volume,
        Source = Data.EngineName,
        Target = target,
        Volume = new() { Labels = StringMap.Empty.Add(LabelNames.VolumeId, Data.Id), Subpath = subpath },
    };

    private static RuntimeTask With(string line, params Mount[] mounts) => ProcessHost.Container(
        new ContainerSpec { Image = "any", Command = ["/bin/sh", "-c", line], Mounts = [.. mounts] });

    private async Task<string> OutputAsync(RuntimeTask task)
    {
        await _host.RunAsync(task);
        return await _host.LogAsync(task.TaskId.Value);
    }
}
