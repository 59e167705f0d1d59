using System.Text;
using Orchestrator.Contracts;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Recovery;

/// <summary>The backup, restore and doctor CLI commands.</summary>
public sealed class RecoveryTests
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("swarmnet-recovery-");

    [OneTimeTearDown]
    public void TearDown() => _directory.Delete(recursive: true);

    [Test]
    public async Task A_backup_file_is_owner_only_and_is_overwritten_only_with_force()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /swarmnet/v1/backup", "sealed");
        var path = Path.Combine(_directory.FullName, "a.bak");
        var created = await RunAsync(daemon, "correct horse", "backup", path);
        Assert.That(created.ExitCode, Is.Zero, created.Error);
        Assert.That(await File.ReadAllTextAsync(path), Is.EqualTo("sealed"));
        Assert.That(File.GetUnixFileMode(path), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
        Assert.That(daemon.Seen.Single().Body, Is.EqualTo("""{"Passphrase":"correct horse"}"""));
        Assert.That(created.Out + created.Error, Does.Not.Contain("correct horse"));

        var again = await RunAsync(daemon, "correct horse", "backup", path);
        Assert.That((again.ExitCode, again.Error), Is.EqualTo((4, $"Error: {path} exists\n  Choose another name, or replace it with --force.\n")));
        Assert.That(created.Error, Does.Not.Contain("may be missing"));
        var stale = await RunAsync(daemon, "correct horse", "backup", "--force", "--stale", path);
        Assert.That(stale.ExitCode, Is.Zero);
        Assert.That(stale.Error, Does.EndWith("The backup holds this manager's local state; the latest changes may be missing.\n"));
        Assert.That(daemon.Seen.Last().Query, Is.EqualTo("?consistency=stale"));
    }

    [Test]
    public async Task A_backup_that_fails_leaves_no_file()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /swarmnet/v1/backup", """{"message":"no"}""", 500);
        var directory = _directory.CreateSubdirectory("fails");
        var outcome = await RunAsync(daemon, "correct horse", "backup", Path.Combine(directory.FullName, "b.bak"));
        Assert.That((outcome.ExitCode, outcome.Error.Split('\n')[0]), Is.EqualTo((1, "Error: no")));
        Assert.That(directory.GetFiles(), Is.Empty);
    }

    [TestCase(null, null, "a passphrase is required")]
    [TestCase("short", null, "shorter than 8 characters")]
    [TestCase(null, "one passphrase,another one", "do not match")]
    [TestCase(null, "tiny,tiny", "shorter than 8 characters")]
    public async Task A_passphrase_that_cannot_be_used_is_refused_before_anything_is_sent(string? variable, string? typed, string text)
    {
        await using var daemon = await FakeDaemon.StartAsync();
        var lines = new Queue<string>(typed?.Split(',') ?? []);
        var outcome = await CliRun.RunAsync(environment => environment with
        {
            Variable = name => name == "SWARMNET_PASSPHRASE" ? variable : null,
            ReadSecret = _ => lines.TryDequeue(out var line) ? line : null,
        }, ["-H", daemon.Address, "backup", Path.Combine(_directory.FullName, "c.bak")]);
        Assert.That(outcome.ExitCode, Is.EqualTo(2));
        Assert.That(outcome.Error, Does.Contain(text));
        Assert.That(daemon.Seen, Is.Empty);
        Assert.That(_directory.GetFiles("c.bak*"), Is.Empty);
    }

    [Test]
    public async Task A_passphrase_file_overrides_the_environment_and_its_newline_is_trimmed()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /swarmnet/v1/backup", "sealed");
        using var output = new MemoryStream();
        var outcome = await CliRun.RunAsync(environment => environment with
        {
            Variable = name => name == "SWARMNET_PASSPHRASE" ? "from the environment" : null,
            ReadFile = _ => "from the file\r\n"u8.ToArray(), OpenOutput = () => output,
        }, ["-H", daemon.Address, "backup", "--passphrase-file", "f", "-"]);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(daemon.Seen.Single().Body, Does.Contain("from the file\""));
        Assert.That(Encoding.UTF8.GetString(output.ToArray()), Is.EqualTo("sealed"));
    }

    [Test]
    public async Task A_restore_sends_the_request_and_the_file_and_reports_the_outcome()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /swarmnet/v1/restore",
            """{"NodeID":"n7","TakenAt":"2026-11-20T10:00:00Z","Services":2,"FormerManagers":3,"SchedulesHeld":true}""");
        var outcome = await CliRun.RunAsync(environment => environment with
        {
            Variable = name => name == "SWARMNET_PASSPHRASE" ? "correct horse" : null,
            OpenInput = () => new MemoryStream("the file"u8.ToArray()),
        }, ["-H", daemon.Address, "restore", "--advertise-addr", "10.0.0.1", "-"]);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(daemon.Seen.Single().Body[4..], Is.EqualTo(
            """{"Passphrase":"correct horse","AdvertiseAddr":"10.0.0.1"}the file"""));
        Assert.That(outcome.Error, Does.Contain("(node n7) is now the only manager.")
            .And.Contain("Restored the cluster state of 2026-11-20 10:00:00 UTC, with 2 services.")
            .And.Contain("3 former managers are workers now").And.EndWith("swarmnet update --resume-schedules\n"));
    }

    [Test]
    public async Task The_doctor_prints_every_finding_with_its_fix_and_fails_on_an_error()
    {
        const string Findings = """
            [{"Severity":"ok","Check":"node","What":"all well"},
             {"Severity":"error","Check":"flush","What":"slow","Why":"waits","Fix":"buy"}]
            """;
        await using var daemon = (await FakeDaemon.StartAsync()).On("GET /swarmnet/v1/doctor", Findings);
        var table = await CliRun.RunAsync(daemon, "doctor");
        Assert.That((table.ExitCode, table.Out), Is.EqualTo((1,
            "OK     node         all well\nERROR  flush        slow\n                    why: waits\n                    fix: buy\n")));
        var json = await CliRun.RunAsync(daemon, "doctor", "--format", "json");
        Assert.That(json.Out, Does.StartWith("[\n    {\n        \"Severity\": \"ok\","));
    }

    [Test]
    public async Task The_doctor_says_that_the_daemon_does_not_run_and_how_to_start_it()
    {
        var outcome = await CliRun.RunAsync("-H", "unix:///nowhere/d.sock", "doctor");
        Assert.That(outcome.ExitCode, Is.EqualTo(1));
        Assert.That(outcome.Out, Does.StartWith("ERROR  daemon       cannot reach the swarmnet daemon").And.Contain("systemctl start swarmnet"));
        Assert.That(outcome.Error, Is.Empty);
    }

    [Test]
    public async Task The_doctor_inspects_the_local_host_when_the_daemon_is_unreachable()
    {
        var full = new FindingDto { Severity = "error", Check = "space", What = "0 MiB (0 %) are free at /var/lib/swarmnet" };
        var outcome = await CliRun.RunAsync(
            environment => environment with { CheckHost = () => Task.FromResult<IReadOnlyList<FindingDto>>([full]) },
            ["-H", "unix:///nowhere/d.sock", "doctor"]);
        Assert.That(outcome.Out, Does.Contain("\nERROR  space        0 MiB (0 %) are free at /var/lib/swarmnet\n"));
        var elsewhere = await CliRun.RunAsync(
            environment => environment with { CheckHost = () => throw new AssertionException("that is another host") },
            ["-H", "tcp://127.0.0.1:1", "doctor"]);
        Assert.That(elsewhere.Out, Does.StartWith("ERROR  daemon "));
    }

    [Test]
    public async Task A_forced_cluster_names_its_only_manager()
    {
        await using var daemon = (await FakeDaemon.StartAsync()).On("POST /swarm/init", "\"b\"");
        var outcome = await CliRun.RunAsync(daemon, "init", "--force-new-cluster");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        Assert.That(outcome.Error, Does.Contain("continues with this host, node b, as its only manager"));
        Assert.That(daemon.Seen.Last().Body, Does.Contain("\"ForceNewCluster\":true"));
    }

    private static Task<CliOutcome> RunAsync(FakeDaemon daemon, string passphrase, params string[] args) => CliRun.RunAsync(
        environment => environment with { Variable = name => name == "SWARMNET_PASSPHRASE" ? passphrase : null },
        ["-H", daemon.Address, .. args]);
}
