using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.Tests.Unit.Runtime;

internal sealed class ScratchVolumesTests
{
    [Test]
    public void Only_a_regular_file_gets_a_path_handle()
    {
        var root = Directory.CreateTempSubdirectory("swarmnet-test-");
        try
        {
            File.WriteAllBytes($"{root.FullName}/file", []);
            File.CreateSymbolicLink($"{root.FullName}/link", "file");
            root.CreateSubdirectory("directory");
            using var parent = FileCalls.OpenRoot(root.FullName);
            using var file = FileCalls.OpenFilePath(parent, "file");
            Assert.That(file, Is.Not.Null);
            Assert.That(FileCalls.OpenFilePath(parent, "link") ?? FileCalls.OpenFilePath(parent, "directory"), Is.Null);
        }
        finally
        {
            root.Delete(recursive: true);
        }
    }

    [Test]
    [Category("Lab")]
    public async Task A_tmpfs_is_mounted_once_whatever_it_contains_and_its_subpaths_are_pinned()
    {
        if (!Environment.IsPrivilegedProcess)
            Assert.Ignore("mounts need root");
        var root = Directory.CreateTempSubdirectory("swarmnet-test-").FullName;
        var (volumes, task) = (new ScratchVolumes($"{root}/agent"), new TaskId("t1"));
        var mount = new ScratchMount($"{volumes.DirectoryOf(task)}/work", $"{volumes.DirectoryOf(task)}/@0", "/work") { MemoryBytes = 0 };
        try
        {
            await PinAsync("a/b");
            await File.WriteAllTextAsync($"{mount.StagingPath}/file", "kept");
            await File.WriteAllTextAsync($"{mount.Directory}/.swarmnet-not-mounted", "");
            await PinAsync("a/b/file");
            Assert.That(await File.ReadAllTextAsync(mount.StagingPath), Is.EqualTo("kept"));
            Assert.That(await File.ReadAllLinesAsync("/proc/self/mounts"), Has.One.StartsWith($"tmpfs {mount.Directory} "));

            File.CreateSymbolicLink($"{mount.Directory}/out", root);
            var failure = await Assert.ThrowsAsync<RuntimeException>(() => PinAsync("out"));
            Assert.That(failure!.Message, Does.Contain("out is a symbolic link"));
        }
        finally
        {
            await volumes.DeleteAsync(task, default);
            Directory.Delete(root, recursive: true);
        }

        Task PinAsync(string subpath) => ScratchVolumes.CreateAsync([mount with { Subpath = subpath }], null, bindsSubpaths: true);
    }
}
