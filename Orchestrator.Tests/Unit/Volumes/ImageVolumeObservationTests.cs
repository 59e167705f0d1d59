using System.Diagnostics;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.NodeAgent.Volumes;
using Orchestrator.Tests.Support.Runtime.Docker;
using Orchestrator.Tests.Unit.Tasks;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>What a node reports about the anonymous volumes of a container.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ImageVolumeObservationTests
{
    private static readonly string Anonymous = new('a', 64);
    private static readonly DateTime BuildTime = new(2020, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    private readonly string _root = Directory.CreateTempSubdirectory().FullName;

    private string Volume => $"{_root}/volume";

    [TearDown]
    public void Delete() => Directory.Delete(_root, recursive: true);

    [TestCase("true", false), TestCase("chmod -R g+w .", false), TestCase("cat src/index.php", false)]
    [TestCase("mkdir -p conf/d && touch conf/d/app.ini", false, Description = "the engine creates mount points")]
    [TestCase("touch new", true), TestCase("echo 1 >>src/index.php", true), TestCase("rm src/index.php", true)]
    [TestCase("mkdir src/cache", true), TestCase("mv src/index.php src/old.php", true), TestCase("ln -s /etc link", true)]
    [TestCase("mkdir conf && touch conf/other.ini", true)]
    [TestCase("touch -d 2021-01-01 src/unpacked src", true, Description = "as by tar")]
    public async Task Only_a_change_of_content_is_a_write(string script, bool isWritten)
    {
        Directory.CreateDirectory(Volume);
        var createdAt = NextFileTime();
        Directory.CreateDirectory($"{Volume}/src");
        await File.WriteAllTextAsync($"{Volume}/src/index.php", "code");
        await File.WriteAllTextAsync($"{Volume}/built-with-a-fast-clock", "code");
        File.SetLastWriteTimeUtc($"{Volume}/src/index.php", BuildTime);
        File.SetLastWriteTimeUtc($"{Volume}/built-with-a-fast-clock", BuildTime.AddYears(60));
        var startedAt = NextFileTime();
        NextFileTime();

        using var shell = Process.Start(new ProcessStartInfo("/bin/sh", ["-c", script]) { WorkingDirectory = Volume })!;
        await shell.WaitForExitAsync();
        Assert.That(shell.ExitCode, Is.Zero);

        var check = new VolumeWriteCheck(Volume, createdAt, startedAt, ["conf/d/app.ini"]);
        Assert.That(check.IsWritten(), Is.EqualTo(isWritten));
    }

    [TestCase("echo 1 >env.js", true), TestCase("echo 1 >>src/index.php", false), TestCase("rm src/index.php", false)]
    [TestCase("rm src/index.php; touch -d 2021-01-01 src/unpacked", false)]
    public async Task An_unchanged_file_is_still_that_of_the_image(string script, bool hasImageFiles)
    {
        Directory.CreateDirectory(Volume);
        var createdAt = NextFileTime();
        Directory.CreateDirectory($"{Volume}/src");
        await File.WriteAllTextAsync($"{Volume}/src/index.php", "code");
        await File.WriteAllTextAsync($"{Volume}/.keep", "");
        File.SetLastWriteTimeUtc($"{Volume}/src/index.php", BuildTime);
        File.SetLastWriteTimeUtc($"{Volume}/.keep", BuildTime);
        var startedAt = NextFileTime();
        NextFileTime();

        using var shell = Process.Start(new ProcessStartInfo("/bin/sh", ["-c", script]) { WorkingDirectory = Volume })!;
        await shell.WaitForExitAsync();

        Assert.That(new VolumeWriteCheck(Volume, createdAt, startedAt, []).HasImageFiles(), Is.EqualTo(hasImageFiles));
    }

    [Test]
    public void A_volume_that_cannot_be_read_counts_as_written() =>
        Assert.That(new VolumeWriteCheck(Volume, default, default, []).IsWritten());

    [TestCase("/data", true), TestCase("/runtime", true), TestCase("/var/lib/logs", true)]
    [TestCase("/tmp", false), TestCase("/run/php/", false), TestCase("/var/cache/nginx", false), TestCase("/var/log", false)]
    public void A_temporary_path_is_disposable(string path, bool isReported) =>
        Assert.That(IsReported(Assignments.Writer(), Container(path)), Is.EqualTo(isReported));

    [Test]
    public void A_stated_unnamed_volume_is_reported_only_to_a_leader_that_expects_it([Values] bool isExpected)
    {
        var (container, task) = (Container("/data"), Assignments.Writer());
        container.HostConfig!.Mounts = [new() { Type = "volume", Target = "/data/" }];
        var template = task.Template.MapContainers(spec => spec with { Mounts = [new() { Type = MountType.Volume, Target = "/data/" }] });

        Assert.That(IsReported(task with { Template = template, KeepsImageVolumes = true, ReportsStatedVolumes = isExpected }, container), Is.EqualTo(isExpected));
        Assert.That(AnonymousVolumes.OfImage(container, "").Single().IsStated, "it is not polled");
    }

    [Test]
    public void Each_uncovered_volume_gets_a_name_and_stays_that_of_its_task()
    {
        var host = NamedVolumes("/data", "/tmp", "/named", "/memory", "/stated");
        Assert.That(host.Mounts!.Where(TaskVolumes.IsOwn).Select(mount => mount.Target), Is.EqualTo(["/stated", "/data"]));

        var container = Container("/data");
        (container.HostConfig, container.Mounts![0].Name) = (host, host.Mounts![^1].Source);
        Assert.That(AnonymousVolumes.OfImage(container, "").Single().IsStated, Is.False);
        host.Mounts[^1].VolumeOptions = null;
        Assert.That(AnonymousVolumes.Of(container), Is.Empty, "a later task mounts it as a kept volume");
    }

    [TestCase(false, false, true), TestCase(true, false, false), TestCase(false, true, false)]
    public async Task A_volume_without_its_container_is_deleted_only_if_it_is_unwritten(bool isWritten, bool isAssigned, bool isDeleted)
    {
        var (mount, data) = (NamedVolumes("/data").Mounts![^1], Directory.CreateDirectory($"{Volume}/_data").FullName);
        await File.WriteAllTextAsync($"{data}/of-image", "code");
        TaskVolumes.MarkFilled(new(new() { Path = "/data", EngineName = mount.Source! }, data, [], IsStated: false));
        NextFileTime();
        if (isWritten)
            await File.WriteAllTextAsync($"{data}/row", "1");
        var (key, label) = mount.VolumeOptions!.Labels!.Single();
        await using var engine = await FakeEngine.StartAsync(http => http.Json(
            $$"""{"Volumes":[{"Name":"{{mount.Source}}","Mountpoint":"{{data}}","Labels":{"{{key}}":"{{label.Replace("\t", "\\t")}}"} }]}"""));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());

        await runtime.SweepVolumesAsync(_ => isAssigned, default);

        Assert.That(engine.Requests.Any(request => request.Contains(mount.Source!, StringComparison.Ordinal)), Is.EqualTo(isDeleted));
        Assert.That(VolumeIdentityFile.Read(data)?.Name, Is.EqualTo(isWritten ? "app.data-1" : null));
    }

    [Test]
    public void A_mount_inside_it_leaves_the_rest_to_be_kept()
    {
        var container = Container("/srv");
        container.Mounts!.Add(new() { Type = "volume", Name = "content", Destination = "/srv/content", RW = true, Source = _root });

        Assert.That(AnonymousVolumes.OfImage(container, "").SelectMany(found => found.MountPoints), Is.EqualTo(["content"]));
    }

    [Test]
    public void The_volume_of_another_container_is_not_reported()
    {
        Directory.CreateDirectory(Volume);
        var container = Container("/data");
        (container.HostConfig!.VolumesFrom, container.Created) = (["source"], NextFileTime().UtcDateTime.AddSeconds(1));

        Assert.That(AnonymousVolumes.OfImage(container, ""), Is.Empty);
    }

    [Test]
    public void The_last_status_of_a_task_has_a_write_from_its_stop()
    {
        var volume = new ImageVolume { Path = "/data", EngineName = Anonymous };
        var story = new TaskStory { OnStart = container => container with { Volumes = [volume] } };
        story.Run();
        Assert.That(story.Status.Volumes, Is.EqualTo(new[] { volume }));

        var exited = new ContainerObservation("id", story.View.Task.TaskId, ContainerState.Exited) { Volumes = [volume with { IsWritten = true }] };
        var ended = TaskProgress.ApplyReport(new(story.View.Task, InspectResult.Of(exited)), new(new() { State = TaskState.Shutdown }));

        Assert.That(ended.Task.Status.Volumes, Is.EqualTo(exited.Volumes));
    }

    private static bool IsReported(Assignment task, Engine.ContainerInspectResponse container) => !ReportedImageVolumes
        .Of(TaskRecord.New(task with { Template = task.Template.MapContainers(spec => spec with { Mounts = spec.Mounts.RemoveAll(mount => mount.Source != "") }) }),
            InspectResult.Unknown, [.. AnonymousVolumes.OfImage(container, "").Select(found => found.Volume)]).IsEmpty;

    private static Engine.HostConfig NamedVolumes(params string[] declared)
    {
        Mount[] mounts = [new() { Type = MountType.Volume, Source = "files", Target = "/named" }, new() { Type = MountType.Tmpfs, Target = "/memory" }, new() { Type = MountType.Volume, Target = "/stated" }];
        var task = RuntimeTasks.Task("t1", new() { Image = "app:1", Mounts = [.. mounts] }) with
        {
            VolumeOwnerAt = path => path == "/tmp" ? null : new() { Service = "app", Slot = 1, Path = path },
        };
        var host = ContainerMapper.Map(task, EngineClient.NewestApi).HostConfig!;
        TaskVolumes.AddTo(host, task, declared);
        return host;
    }

    private Engine.ContainerInspectResponse Container(string path) => new()
    {
        Config = new() { Image = "shop/app" }, HostConfig = new(),
        Mounts = [new() { Type = "volume", Name = Anonymous, Destination = path, Source = Volume, RW = true }],
    };

    /// <summary>Waits for the next tick of the file system's clock.</summary>
    private DateTimeOffset NextFileTime()
    {
        var first = Stamp();
        var next = first;
        while (next == first)
            next = Stamp();
        return next;

        DateTime Stamp()
        {
            File.WriteAllText($"{_root}/clock", "tick");
            return File.GetLastWriteTimeUtc($"{_root}/clock");
        }
    }
}
