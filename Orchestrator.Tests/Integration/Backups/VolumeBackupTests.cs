namespace Orchestrator.Tests.Integration.Backups;

/// <summary>Backups by the commands that a user types, on one daemon with process tasks and a folder repository.</summary>
[Category("Lab")]
[NonParallelizable]
internal sealed class VolumeBackupTests
{
    private DaemonProcess _daemon = null!;
    private string _mount = "";

    private string Repository => Path.Combine(_daemon.Scratch, "repository");

    [SetUp]
    public async Task StartAsync()
    {
        if (Programs.Find("restic") is null || !Environment.IsPrivilegedProcess)
            Assert.Ignore("needs restic and root");
        _daemon = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "host1" });
        await _daemon.InitAsync();
        _mount = Directory.CreateDirectory(Path.Combine(_daemon.Scratch, "data")).FullName;
        await File.WriteAllTextAsync(Path.Combine(_daemon.Scratch, "password"), "correct horse\r\n");
        await RunAsync("secret", "create", "restic", Path.Combine(_daemon.Scratch, "password"));
        await RunAsync("service", "create", "-d", "--name", "db", "--mount", $"source=data,target={_mount}", "sleep", "6000");
        await InTaskAsync("echo first >rows");
        await RunAsync("volume", "backup", "--repository", Repository, "--password-secret", "restic", "data");
    }

    [TearDown]
    public async Task StopAsync()
    {
        if (_daemon is not null)
            await _daemon.DisposeAsync();
    }

    [Test]
    public async Task A_restore_returns_the_files_and_keeps_the_old_copy()
    {
        await RunAsync("volume", "backup", "data");
        await InTaskAsync("echo second >rows");
        await RunAsync("volume", "restore", "data");
        Assert.That(await InTaskAsync("cat rows"), Is.EqualTo("first"));
        Assert.That(await RunAsync("volume", "ls"), Does.Match(@"in use +db\.1 .* ago\n.*stale"));
    }

    [Test]
    [Category("Long")]
    public async Task A_dump_is_saved_only_if_its_command_succeeds_and_is_restored_by_a_command()
    {
        foreach (var (script, error) in new[] { ("echo part; echo broken >&2; exit 7", "exited with code 7: broken"), ("true", "wrote nothing") })
        {
            await RunAsync("volume", "backup", "--command", $"sh -c '{script}'", "data");
            Assert.That((await _daemon.SwarmnetAsync("volume", "backup", "data")).Errors, Does.Contain(error));
        }
        Assert.That(await RunAsync("volume", "snapshots", "-q", "data"), Is.Empty);
        Assert.That((await _daemon.SwarmnetAsync("doctor")).Output, Does.Contain("the backup of volume data failed"));

        await InTaskAsync("head -c 30000000 /dev/urandom >rows");
        await RunAsync("volume", "backup", "--command", $"cat {_mount}/rows", "--schedule", "*/5 * * * * *", "data");
        await Eventually.Get("a scheduled backup", () => RunAsync("volume", "snapshots", "data"), list => list.Contains("dump"));
        await RunAsync("volume", "backup", "--schedule", "", "data");
        Assert.That((await _daemon.SwarmnetAsync("volume", "restore", "data")).Errors, Does.Contain("--command"));
        Assert.That((await _daemon.SwarmnetAsync("volume", "restore", "--command", "true", "data")).Errors, Does.Contain("whole dump"));
        await _daemon.Api.WaitRunningAsync("db", 1); // a failed load restarts the task on its earlier copy
        var restore = await _daemon.SwarmnetAsync("volume", "restore", "--command", $"sh -c 'cat >{_mount}/restored; echo skipped >&2'", "data");
        restore.Succeeded();
        Assert.That(restore.Errors, Does.Contain("standard error ends with: skipped"));
        Assert.That(await InTaskAsync("cmp rows restored && echo equal"), Is.EqualTo("equal"));
    }

    [Test]
    [Category("Long")]
    public async Task A_daemon_that_is_killed_in_every_phase_leaves_no_restic_and_completes_the_run()
    {
        await RunAsync("volume", "backup", "--keep-last", "1", "data");
        await RunAsync("volume", "backup", "-d", "data");
        await KillInAsync("precopying", "saving", "pruning");
        Assert.That(await RunAsync("volume", "backup", "--show", "data"), Does.Match("backup .* succeeded +[0-9a-f]{8} *$"));
        Assert.That(Directory.GetFiles($"{Repository}/snapshots"), Has.Length.EqualTo(1));
        await InTaskAsync("echo second >rows");
        await RunAsync("volume", "restore", "-d", "data");
        await KillInAsync("preparing", "restoring");
        Assert.That(await InTaskAsync("cat rows"), Is.EqualTo("first"));
    }

    [Test]
    [Category("Long")]
    public async Task A_damaged_pack_file_is_a_problem_until_it_is_repaired([Values] bool isDeleted)
    {
        await InTaskAsync("head -c 3000000 /dev/urandom >rows");
        await RunAsync("volume", "backup", "data");
        var pack = Directory.GetFiles($"{Repository}/data", "*", SearchOption.AllDirectories).MaxBy(file => new FileInfo(file).Length)!;
        var intact = await File.ReadAllBytesAsync(pack);
        File.Delete(pack);
        if (!isDeleted)
            await File.WriteAllBytesAsync(pack, intact[..1000]);

        await RunAsync("volume", "backup", "data");
        await AwaitProblemAsync(isOpen: true);

        await File.WriteAllBytesAsync(pack, intact);
        await RunAsync("volume", "backup", "data");
        await AwaitProblemAsync(isOpen: false);

        Task AwaitProblemAsync(bool isOpen) => Eventually.Get(
            "the result of the check", () => _daemon.SwarmnetAsync("doctor"),
            result => result.Output.Contains("the check of the backup repository") == isOpen, TimeSpan.FromMinutes(3));
    }

    [Test]
    [Category("Long")]
    public async Task A_full_repository_fails_the_backup_and_the_task_keeps_running()
    {
        (await Programs.RunAsync("mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", Directory.CreateDirectory(Repository).FullName)).Succeeded();
        try
        {
            await InTaskAsync("head -c 30000000 /dev/urandom >big");
            Assert.That((await _daemon.SwarmnetAsync("volume", "backup", "data")).Errors, Does.Contain("no space left"));
            Assert.That(await InTaskAsync("cat rows"), Is.EqualTo("first"));
        }
        finally
        {
            await Programs.RunAsync("umount", "-l", Repository);
        }
    }

    [Test]
    [Category("Long")]
    public async Task A_vanished_repository_fails_the_backups_of_every_policy_until_it_is_accepted()
    {
        await RunAsync("volume", "backup", "data");
        Directory.Move(Repository, $"{Repository}.unmounted");
        await RunAsync("volume", "backup", "--cluster", "--like", "data", "--passphrase-file", Path.Combine(_daemon.Scratch, "password"));
        Assert.That((await _daemon.SwarmnetAsync("volume", "backup", "data")).Errors, Does.Contain("--accept data"));
        await RunAsync("volume", "backup", "--rm", "data");
        Assert.That((await _daemon.SwarmnetAsync("volume", "backup", "--cluster")).Errors, Does.Contain("--accept --cluster"));
        Assert.That(Directory.Exists(Repository), Is.False);
        await RunAsync("volume", "backup", "--accept", "--cluster");
        await RunAsync("volume", "backup", "--cluster");
    }

    [Test]
    [Category("Long")]
    public async Task Rotated_passwords_and_a_new_secret_reach_the_repository_without_a_backup()
    {
        await RunAsync("volume", "backup", "data");
        Directory.Move(Repository, $"{Repository}.unmounted");
        var file = Path.Combine(_daemon.Scratch, "password");
        for (var version = 1; version <= 6; version++)
        {
            await File.WriteAllTextAsync(file, $"version {version}");
            await RunAsync("secret", "update", "restic", file);
        }
        await Eventually.Get("the problem", () => _daemon.SwarmnetAsync("doctor"), result => result.Output.Contains("no repository at"));
        Directory.Move($"{Repository}.unmounted", Repository);
        await InTaskAsync("echo second >rows");
        await RunAsync("volume", "restore", "data");
        Assert.That(await InTaskAsync("cat rows"), Is.EqualTo("first"));

        await File.WriteAllTextAsync(file, "the newest");
        await RunAsync("secret", "create", "next", file);
        await RunAsync("volume", "backup", "--password-secret", "next", "data");
        await RunAsync("secret", "rm", "restic");
        await Eventually.Get(
            "the new key", () => Programs.RunAsync("restic", "-r", Repository, "-p", file, "--no-cache", "--no-lock", "snapshots"),
            result => result.ExitCode == 0, TimeSpan.FromMinutes(2));
    }

    private async Task KillInAsync(params string[] phases)
    {
        foreach (var phase in phases)
        {
            await WaitForAsync(phase);
            var children = await Eventually.Get("restic", () => Task.FromResult(Programs.ChildrenOf(_daemon.Pid)
                .Where(pid => Programs.CommandLine(pid).Contains("/restic ")).ToArray()), found => found.Length > 0);
            await _daemon.Kill9Async();
            await Eventually.True("the end of restic", () => !children.Any(Programs.Runs));
            await _daemon.StartAgainAsync();
        }
        await WaitForAsync("succeeded");

        Task WaitForAsync(string phase) => Eventually.Get(
            $"the phase {phase}", () => _daemon.Api.GetAsync("/swarmnet/v1/volume-backups/data/runs"),
            runs => runs.Status == 200 && (string?)runs.Json.AsArray()[^1]!["Phase"] == phase);
    }

    private async Task<string> InTaskAsync(string script)
    {
        await _daemon.Api.WaitRunningAsync("db", 1);
        return await RunAsync("exec", "db", "sh", "-c", $"cd {_mount} && {script}");
    }

    private async Task<string> RunAsync(params string[] arguments) => (await _daemon.SwarmnetAsync(arguments)).Succeeded();
}
