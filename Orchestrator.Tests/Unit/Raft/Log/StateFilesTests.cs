using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Unit.Raft.Log;

public sealed class StateFilesTests
{
    private TemporaryDirectory _directory = null!;

    [SetUp]
    public void SetUp() => _directory = new TemporaryDirectory();

    [TearDown]
    public void TearDown() => _directory.Dispose();

    [Test]
    public void Term_vote_and_members_are_remembered_and_any_damage_to_them_is_refused()
    {
        var file = new MemberFile(_directory.Path, new PosixDisk());
        Assert.That(file.Load(), Is.Null);
        file.Save(StorageBench.Member);
        file.Save(StorageBench.Member with { HardState = new HardState(8, new MemberId(5)) });
        var read = file.Load()!;
        Assert.That(read.HardState, Is.EqualTo(new HardState(8, new MemberId(5))));
        Assert.That((read.Id, read.Node), Is.EqualTo((StorageBench.Member.Id, "node-1")));
        Assert.That(read.Initial.Members, Is.EqualTo(StorageBench.Member.Initial.Members));
        Damages.EachByte(Path.Combine(_directory.Path, DataFiles.HardState), at =>
            Assert.That(() => file.Load(), Throws.TypeOf<LogException>(), $"byte {at} went unnoticed"));
    }

    [Test]
    public void A_log_without_its_hard_state_is_refused()
    {
        File.WriteAllBytes(DataFiles.Segment(_directory.Path, 1), new byte[64]);
        var file = new MemberFile(_directory.Path, new PosixDisk());
        Assert.That(() => file.Load(),
            Throws.TypeOf<LogException>().With.Message.Contains("hardstate"));
    }

    [Test]
    public void Locking_a_locked_directory_reports_the_owning_process()
    {
        using (DirectoryLock.Acquire(_directory.Path))
        {
            var refusal = Assert.Throws<LogException>(() => DirectoryLock.Acquire(_directory.Path));
            Assert.That(refusal.Failure, Is.EqualTo(LogFailure.InUse));
            Assert.That(refusal.Message, Does.StartWith(
                $"data directory {_directory.Path} is in use by process {Environment.ProcessId}."));
            Assert.That(OtherProcessGetsLock(), Is.False);
        }
        Assert.That(OtherProcessGetsLock(), Is.True);
        DirectoryLock.Acquire(_directory.Path).Dispose();
    }

    [Test]
    public void A_lock_is_released_although_a_forked_child_shares_its_descriptor()
    {
        const int duplicateWithCloseOnExec = 1030;
        var path = Path.Combine(_directory.Path, DataFiles.Lock);
        using var held = DirectoryLock.Acquire(_directory.Path);
        var link = Directory.GetFileSystemEntries("/proc/self/fd").Single(entry => new FileInfo(entry).LinkTarget == path);
        var descriptor = int.Parse(Path.GetFileName(link), CultureInfo.InvariantCulture);
        using var inherited = new SafeFileHandle(Control(descriptor, duplicateWithCloseOnExec, 0), ownsHandle: true);
        Assert.That(inherited.IsInvalid, Is.False);

        held.Dispose();

        Assert.That(OtherProcessGetsLock(), Is.True);
    }

    [DllImport("libc", EntryPoint = "fcntl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern int Control(int descriptor, int command, int argument);

    private bool OtherProcessGetsLock()
    {
        using var process = Process.Start("flock", ["-n", Path.Combine(_directory.Path, DataFiles.Lock), "true"]);
        Assert.That(process.WaitForExit(TimeSpan.FromSeconds(30)), Is.True, "flock did not end");
        return process.ExitCode == 0;
    }
}
