using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Executable.Doctor;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Problems;
using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Unit.Doctor;

/// <summary>Host problems are reported as findings, not thrown.</summary>
public sealed class DiagnosticsReaderTests
{
    private readonly TemporaryDirectory _directory = new();

    [OneTimeTearDown]
    public void TearDown() => _directory.Dispose();

    [Test]
    public async Task A_working_disk_is_measured()
    {
        var facts = await ReadAsync(_directory.Path, static () => new PosixDisk());
        Assert.That((facts.Disk.Flush > TimeSpan.Zero, facts.Disk.FreeBytes > 0, facts.Disk.Error), Is.EqualTo((true, true, "")));
    }

    [Test]
    public async Task A_system_whose_flushes_cannot_be_trusted_is_a_finding()
    {
        var facts = await ReadAsync(
            _directory.Path, static () => throw new LogException(LogFailure.FlushFailed, "it does not say when a flush fails"));
        var found = Diagnosis.Of(facts).Single(finding => finding.Check == "flush");
        Assert.That((found.Severity, found.Summary),
            Is.EqualTo((Severity.Error, $"cannot write durably to {_directory.Path}: it does not say when a flush fails")));
    }

    [Test]
    public async Task A_disk_that_is_not_there_is_a_finding()
    {
        var facts = await ReadAsync(_directory.Child("gone"), static () => new PosixDisk());
        Assert.That(Diagnosis.Of(facts).Single(finding => finding.Check == "flush").Severity, Is.EqualTo(Severity.Error));
    }

    [Test]
    public async Task Without_a_daemon_the_disk_is_checked_and_non_root_users_see_free_space()
    {
        Assert.That((await OfflineDoctor.FindAsync(_directory.Path, mayWrite: true)).Select(finding => finding.Check),
            Is.EqualTo(new[] { "flush", "space" }));
        Assert.That((await OfflineDoctor.FindAsync(_directory.Path, mayWrite: false)).Select(finding => finding.Check),
            Is.EqualTo(new[] { "space" }));
        Assert.That(await OfflineDoctor.FindAsync(_directory.Child("gone"), mayWrite: true), Is.Empty);
    }

    private static Task<HostDiagnostics> ReadAsync(string directory, Func<ILogDisk> disk)
    {
        var options = new DaemonOptions { DataDirectory = directory, Runtime = RuntimeChoice.Process };
        return new DiagnosticsReader(new HostContext(options, TimeProvider.System, NullLoggerFactory.Instance), disk)
            .ReadAsync(runningNode: null, CancellationToken.None);
    }
}
