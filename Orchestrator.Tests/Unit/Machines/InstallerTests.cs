using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Unit.Machines;

/// <summary>Runs <c>scripts/install.sh --client</c>, which needs no root, over an earlier installation.</summary>
internal sealed class InstallerTests
{
    private static readonly byte[] Executable = [.. "#!/bin/sh\necho new\n"u8];

    private string _root = null!;

    [SetUp]
    public void Begin()
    {
        _root = Directory.CreateTempSubdirectory("installer-").FullName;
        File.WriteAllText($"{_root}/swarmnet", "old");
    }

    [TearDown]
    public void End() => Directory.Delete(_root, recursive: true);

    [Test]
    public async Task The_client_is_installed_without_a_service([Values] bool downloads)
    {
        if (downloads && (Programs.Find("curl") ?? Programs.Find("wget")) is null)
            Assert.Ignore("needs curl or wget");
        await using var release = await ServedRelease.StartAsync(Executable, Executable);
        (await InstallAsync(downloads ? $"{release.Url}/" : release.Folder)).Succeeded();
        Assert.That((await Programs.RunAsync($"{_root}/swarmnet")).Succeeded(), Is.EqualTo("new"));
        Assert.That(Directory.GetFileSystemEntries(_root).Select(Path.GetFileName), Is.EquivalentTo(["share", "swarmnet"]));
    }

    [Test]
    public async Task A_client_that_the_shell_would_not_find_gets_a_warning()
    {
        await using var release = await ServedRelease.StartAsync(Executable, Executable);
        Assert.That((await InstallAsync(release.Folder)).Errors, Does.Match("warning: .*PATH"));
    }

    [TestCaseSource(typeof(ServedRelease), nameof(ServedRelease.Faults))]
    public async Task A_damaged_release_changes_nothing(string fault, string message)
    {
        await using var release = await ServedRelease.StartAsync(Executable, Executable);
        release.Damage(fault);
        await AssertRefusedAsync(release, message);
    }

    [Test]
    public async Task A_binary_that_does_not_run_changes_nothing()
    {
        byte[] broken = [.. "#!/bin/sh\nexit 1\n"u8];
        await using var release = await ServedRelease.StartAsync(broken, broken);
        await AssertRefusedAsync(release, "does not run");
    }

    [Test]
    public async Task The_client_does_not_replace_the_binary_of_a_service()
    {
        await File.WriteAllTextAsync($"{_root}/swarmnet.service", $"ExecStart={_root}/swarmnet daemon\n");
        await using var release = await ServedRelease.StartAsync(Executable, Executable);
        await AssertRefusedAsync(release, "omit --client");
    }

    private async Task AssertRefusedAsync(ServedRelease release, string message)
    {
        var before = Directory.GetFileSystemEntries(_root);
        var result = await InstallAsync(release.Folder);
        Assert.That(result.ExitCode, Is.EqualTo(1));
        Assert.That(result.ToString(), Does.Contain(message));
        Assert.That(Directory.GetFileSystemEntries(_root), Is.EquivalentTo(before));
        Assert.That(await File.ReadAllTextAsync($"{_root}/swarmnet"), Is.EqualTo("old"));
    }

    private Task<ProgramResult> InstallAsync(string release) => Programs.RunAsync(
        "env", $"SWARMNET_BIN_DIR={_root}", $"SWARMNET_UNIT_DIR={_root}", $"SWARMNET_SHARE_DIR={_root}/share",
        $"TMPDIR={_root}", "no_proxy=127.0.0.1", "sh", $"{Programs.RepositoryRoot}/scripts/install.sh", "--client", release);
}
