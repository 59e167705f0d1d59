using System.Diagnostics;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Tasks;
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
        Assert.That(AnonymousVolumes.OfImage(Container(path), "").Any(), Is.EqualTo(isReported));

    [Test]
    public void A_stated_unnamed_volume_is_disposable()
    {
        var container = Container("/data");
        container.HostConfig!.Mounts = [new() { Type = "volume", Target = "/data/" }];

        Assert.That(AnonymousVolumes.OfImage(container, ""), Is.Empty);
        Assert.That(AnonymousVolumes.Of(container), Is.Not.Empty, "it is deleted with the container");
    }

    [Test]
    public void A_mount_inside_is_left_out_of_the_volume()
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
