using Orchestrator.Control.Backups.RestoreTests;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent;
using Orchestrator.NodeAgent.Backups.RestoreTests;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>The server of a restore test reaches neither live data nor the outside, and takes only spare resources.</summary>
internal sealed class TestServerTests
{
    private const long MiB = ControlPlane.MiB;

    [Test]
    public void The_server_has_no_network_privileges_sidecars_or_labels_of_its_source()
    {
        var source = Source(new() { Image = "postgres", Labels = StringMap.Empty.Add("traefik.enable", "true") }) with
        {
            ServiceLabels = StringMap.Empty.Add("team", "shop").Add(ContainerOptions.FsGroup.Label, "999")
                .Add(ServiceOptions.Privileged.Label, "true").Add(ServiceOptions.ServiceAccount.Label, "admin"),
            HostPorts = [new() { Target = 5432, Published = 5432 }], NodeNetwork = NodeNetworks.Host,
        };
        source = source with { Template = source.Template with { Pod = new(), LogDriver = new() { Name = "syslog" } } };

        var test = Isolate(source);

        Assert.That(test.ServiceLabels.Keys, Is.EquivalentTo(["team", ContainerOptions.FsGroup.Label]));
        Assert.That((test.NodeNetwork, test.HostPorts.Length, test.Template.LogDriver!.Name), Is.EqualTo(("none", 0, "json-file")));
        Assert.That(test.Template.Pod, Is.Null);
        Assert.That(test.Template.Container.Labels, Is.Empty);
    }

    [TestCase(MountType.Volume, "data", "/var/lib/postgresql/data", false, "Volume")]
    [TestCase(MountType.Volume, "certs", "/certs", true, "Volume certs ro")]
    [TestCase(MountType.Tmpfs, "", "/tmp", false, "Tmpfs")]
    [TestCase(MountType.Bind, "/directory", "/wal", false, "Volume")]
    [TestCase(MountType.Bind, "/directory", "/docker-entrypoint-initdb.d", false, "Bind /directory ro")]
    [TestCase(MountType.Bind, "/file", "/keyfile", false, "Bind /file ro")]
    [TestCase(MountType.Bind, "/special", "/var/run/docker.sock", true, "")]
    public void No_mount_lets_the_server_write_outside(MountType type, string source, string target, bool isReadOnly, string expected)
    {
        var mount = new Mount { Type = type, Source = source, Target = target, ReadOnly = isReadOnly };

        var mounts = OnNode(Isolate(Source(new() { Image = "postgres", Mounts = [mount] }))).Container.Mounts;

        Assert.That(string.Concat(mounts.Select(one => $"{one.Type} {one.Source}{(one.ReadOnly ? " ro" : "")}".Trim())), Is.EqualTo(expected));
    }

    [Test]
    public void Uploaded_files_are_read_only_and_uploaded_data_is_left_out()
    {
        string[] paths = ["/data", "/init"];
        var container = Isolate(Source(new()
        {
            Image = "postgres",
            Mounts = [.. paths.Select(path => new Mount { Type = MountType.Volume, Source = path[1..], Target = path })],
            Secrets = [.. paths.Select(path => new FileReference { Id = new(path), Name = path, Target = UploadNames.Target + path })],
        })).Template.Container;

        Assert.That(container.Secrets.Select(file => file.Name), Is.EqualTo(["/init"]));
        Assert.That(container.Mounts.Select(mount => mount.Source + mount.Target), Is.EqualTo(["/data"]));
    }

    [Test]
    public void The_server_yields_to_tasks_and_is_not_found_by_the_name_of_its_source()
    {
        var task = OnNode(Isolate(Source(new() { Image = "postgres" })));

        Assert.That((task.Container.OomScoreAdj, task.Tuning.CpuShares), Is.EqualTo((1000L, 2)));
        Assert.That((task.Limits.MemoryBytes, task.Tuning.MemoryAndSwapBytes), Is.EqualTo((512 * MiB, 512 * MiB)));
        Assert.That($"{task.Name} {task.ServiceName} {task.ServiceId}", Does.Not.Contain("db"));
    }

    [TestCase(300, 0, 300)]
    [TestCase(1500, 0, 1024)]
    [TestCase(8000, 0, 4000)]
    [TestCase(8000, 512, 512)]
    [TestCase(3000, 4096, 1500)]
    public void The_memory_limit_fits_into_the_spare_memory(long spare, long serviceLimit, long expected) =>
        Assert.That(SpareResources.MemoryLimit(spare * MiB, 256 * MiB, serviceLimit * MiB), Is.EqualTo(expected * MiB));

    [Test]
    public void Spare_disk_space_ends_above_the_threshold_for_removing_images()
    {
        var options = new AgentOptions { DataDirectory = "", Hostname = "", MinFreeDisk = new(5, long.MaxValue), ImageGcFreeDisk = new(15, long.MaxValue) };
        var spare = new SpareResources(options, () => ["/engine"])
        {
            ReadDisk = path => new DiskSpace(20_000 * MiB, (path == "/engine/volumes" ? 4_000 : 9_000) * MiB, 0, 0),
        };

        Assert.That(spare.DiskBytes, Is.EqualTo((4_000 - 3_000 - 256) * MiB));
    }

    private static Assignment Source(ContainerSpec container) => new()
    {
        TaskId = new("live"), ServiceId = new("db"), ServiceName = "db", NodeId = new("a"), Template = new() { Container = container },
    };

    private static Assignment Isolate(Assignment source) => IsolatedTemplates.Of(source, ["/data"], new("test"), new() { Id = new("b") });

    private static RuntimeTask OnNode(Assignment test) => TestContainer.Of(
        new RuntimeTask(test.TaskId, new("cluster"), test.NodeId, test.ServiceId, test.ServiceName, test.TaskName, test.Template.Container),
        512 * MiB, path => Enum.Parse<PathKind>(path[1..], ignoreCase: true));
}
