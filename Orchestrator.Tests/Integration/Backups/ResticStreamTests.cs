using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Leader;
using Orchestrator.Manager.Leader.Backups;
using Orchestrator.NodeAgent.Backups;
using Orchestrator.NodeAgent.Runtime;
using static Orchestrator.Core.Model.ResticOperation;

namespace Orchestrator.Tests.Integration.Backups;

/// <summary>Both ends of the restic stream with real restic: Debian's, and a current version.</summary>
[TestFixture("debian")]
[TestFixture("current", Category = "Long")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Component")]
internal sealed class ResticStreamTests(string version) : INodeStreams, IVolumeRuntime, IDisposable
{
    private readonly TemporaryDirectory _root = new();
    private readonly List<Task> _sessions = [];
    private ResticAgent _agent = null!;
    private ResticStreamRequest _request = null!;
    private string _restic = "";

    private string Repository => _root.Child("repository");

    [SetUp]
    public async Task FindResticAsync()
    {
        _restic = version == "current" ? await LabTools.RequireAsync("restic") : Programs.Find("restic") ?? "";
        if (_restic.Length == 0)
            Assert.Ignore("needs restic");
        _agent = new ResticAgent(this, _root.Child("agent"), TimeProvider.System) { SearchPath = Path.GetDirectoryName(_restic) };
        _request = new ResticStreamRequest
        {
            Access = new() { Location = Repository, Password = "password" }, Host = "default/data", FileName = "dump",
            Tags = [ResticSnapshot.Tag, "cluster=1"], Volume = Volume("data"), StallLimit = TimeSpan.FromMinutes(1),
        };
        await File.WriteAllTextAsync($"{Directory.CreateDirectory(DataOf("data")).FullName}/file", "first");
    }

    public void Dispose() => _root.Dispose();

    [Test]
    public async Task Files_are_restored_with_their_modes_and_a_prune_removes_only_the_listed_snapshots_and_precopies()
    {
        File.SetUnixFileMode(DataOf("data"), UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        File.CreateSymbolicLink($"{DataOf("data")}/link", "file");
        Assert.That((await MustAsync(Prepare)).IsNewRepository);
        var precopy = await MustAsync(Precopy);
        await File.WriteAllTextAsync($"{DataOf("data")}/file", "later");
        var saved = await MustAsync(BackUpStopped, _request with { Snapshot = precopy.Snapshot, RereadSince = precopy.StartedAt });

        await MustAsync(RestoreFiles, _request with { Snapshot = saved.Snapshot, Volume = Volume("copy") });
        Assert.That(await File.ReadAllTextAsync($"{DataOf("copy")}/link"), Is.EqualTo("later"));
        Assert.That(File.GetUnixFileMode(DataOf("copy")), Is.EqualTo(File.GetUnixFileMode(DataOf("data"))));
        Assert.That(Directory.GetFileSystemEntries(_root.Child("copy")), Has.Length.EqualTo(1));

        var foreign = await MustAsync(BackUpLive, _request with { Tags = [ResticSnapshot.Tag, "cluster=2"] });
        var moved = await MustAsync(BackUpLive, _request with { Volume = Volume("copy") });
        await MustAsync(Prune, _request with { Forget = [saved.Snapshot] });
        Assert.That(SnapshotIds(), Is.EquivalentTo([foreign.Snapshot[..8], moved.Snapshot[..8]]));
        Assert.That((await MustAsync(ResticOperation.List, _request with { Snapshot = foreign.Snapshot })).Snapshots, Has.Length.EqualTo(1));
        await MustAsync(Prune, _request with { Forget = [moved.Snapshot] });
        Assert.That(SnapshotIds(), Is.EqualTo([foreign.Snapshot[..8]]));
    }

    [Test]
    [Category("Long")]
    public async Task A_changed_byte_is_found_by_the_check_of_its_part()
    {
        await File.WriteAllBytesAsync($"{DataOf("data")}/file", ImageArchives.RandomLayer(1, 100_000));
        await MustAsync(Prepare);
        await MustAsync(BackUpLive);
        var pack = new DirectoryInfo($"{Repository}/data").GetFiles("*", SearchOption.AllDirectories).MaxBy(file => file.Length)!;
        var content = await File.ReadAllBytesAsync(pack.FullName);
        content[1000] ^= 1;
        pack.Delete();
        await File.WriteAllBytesAsync(pack.FullName, content);
        var part = (Convert.FromHexString(pack.Name)[0] % 28) + 1; // restic's rule

        await MustAsync(Verify, _request with { Subset = $"{(part % 28) + 1}/28" });
        Assert.That((await RunAsync(Verify, _request with { Subset = $"{part}/28" })).Error, Is.Not.Empty);
    }

    [Test]
    public async Task A_required_repository_is_not_created()
    {
        Assert.That((await RunAsync(Prepare, _request with { RequiresRepository = true })).IsRepositoryMissing);
        Assert.That(Directory.Exists(Repository), Is.False);
    }

    [Test]
    [Category("Long")]
    public async Task The_first_key_and_the_five_newest_added_keys_remain()
    {
        await MustAsync(Prepare);
        for (var version = 1; version <= 6; version++)
            await MustAsync(AddKey, _request with { Access = _request.Access with { NewPassword = $"Grüße ${version}" } });
        Assert.That(Directory.GetFiles($"{Repository}/keys"), Has.Length.EqualTo(6));
        foreach (var (password, opens) in new[] { ("password", true), ("Grüße $1", false), ("Grüße $2", true), ("Grüße $6", true) })
        {
            var result = await RunAsync(ResticOperation.List, _request with { Access = _request.Access with { Password = password } });
            Assert.That((result.Error.Length == 0, result.IsWrongPassword), Is.EqualTo((opens, !opens)), password);
        }
    }

    [Test]
    [Category("Long")]
    public async Task The_snapshot_of_a_volume_without_files_is_tagged()
    {
        await MustAsync(Prepare);
        Directory.CreateDirectory($"{DataOf("data")}/folder");
        File.Move($"{DataOf("data")}/file", $"{DataOf("data")}/folder/.hidden");
        await MustAsync(BackUpStopped);
        File.Delete($"{DataOf("data")}/folder/.hidden");
        await MustAsync(BackUpStopped);
        var snapshots = (await MustAsync(ResticOperation.List)).Snapshots;
        Assert.That(snapshots.Select(one => one.Tags.Contains("empty")), Is.EqualTo([false, true]));
    }

    [Test]
    [Category("Long")]
    public async Task No_snapshot_is_saved_of_data_that_was_emptied_in_place()
    {
        await MustAsync(Prepare);
        var folder = Directory.CreateDirectory($"{DataOf("data")}/base").FullName;
        for (var table = 0; table < 10; table++)
            await File.WriteAllTextAsync($"{folder}/{table}", "");
        var allNew = _request with { HadDataAt = DateTimeOffset.UnixEpoch };
        Assert.That((await RunAsync(BackUpStream, _request with { MinDumpBytes = 101 }, Dump())).IsEmptied);
        Assert.That((await RunAsync(BackUpStream, allNew, Dump())).IsEmptied);
        Assert.That((await RunAsync(Precopy, allNew)).IsEmptied);
        for (var table = 1; table < 10; table++)
            File.Delete($"{folder}/{table}");
        Assert.That((await RunAsync(Precopy, allNew with { MinFileBytes = 1 << 20 })).IsEmptied);
        Assert.That(SnapshotIds(), Is.Empty);
        var saved = await MustAsync(BackUpStream, _request with { MinDumpBytes = 100, HadDataAt = DateTimeOffset.MaxValue }, Dump());
        var forget = _request with { Forget = [saved.Snapshot] };
        var pruned = await RunAsync(Prune, forget);
        // A restic that is interrupted while it locks leaves its lock. The node removes it, and the leader retries.
        if (pruned.IsLocked)
            pruned = await RunAsync(Prune, forget);
        Assert.That(pruned.Error, Is.Empty);
        Assert.That(SnapshotIds(), Is.Empty);

        ResticExchange Dump() => new(this, TimeProvider.System) { Input = async (write, ct) => await write(new byte[100], ct) };
    }

    [Test]
    public async Task A_failed_dump_and_a_wrong_password_change_nothing()
    {
        await MustAsync(Prepare);
        var keys = Directory.GetFiles($"{Repository}/keys");
        var failing = new ResticExchange(this, TimeProvider.System)
        {
            Input = async (write, ct) =>
            {
                // More than the buffers hold, so restic is reading when the dump fails.
                for (var i = 0; i < 400; i++)
                    await write(new byte[ResticStreamRequest.MaxDataBytes], ct);
                throw ApiException.Conflict("the dump failed");
            },
        };
        Assert.That(() => RunAsync(BackUpStream, exchange: failing), Throws.TypeOf<ApiException>());
        var refused = await RunAsync(Prepare, _request with { Access = _request.Access with { Password = "wrong" } });
        Assert.That(refused.Error, Does.Contain("check the password secret"));
        Assert.That(SnapshotIds(), Is.Empty);
        Assert.That(Directory.GetFiles($"{Repository}/keys"), Is.EqualTo(keys));
        Assert.That(Programs.With("--stdin-filename=dump").Where(IsOurs), Is.Empty);
    }

    [Test]
    [Category("Long")]
    public async Task The_lock_of_a_killed_process_is_removed()
    {
        await MustAsync(Prepare);
        var expired = await MustAsync(BackUpStopped);
        var endless = RunAsync(BackUpStream, exchange: new(this, TimeProvider.System)
        {
            Input = (_, ct) => Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, ct),
        });
        await Eventually.True("the lock", () => Directory.GetFiles($"{Repository}/locks").Any(file => Path.GetFileName(file).Length == 64));
        Programs.Kill(Programs.With("--stdin-filename=dump").Single(IsOurs));
        Assert.That((await endless).Error, Is.Not.Empty);

        var prune = _request with { Forget = [expired.Snapshot] };
        Assert.That((await RunAsync(Prune, prune)).IsLocked);
        await MustAsync(Prune, prune);
    }

    [Test]
    [Category("Long")]
    public async Task A_server_that_never_responds_ends_the_operation()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var result = await RunAsync(Prepare, _request with
        {
            Access = S3($"http://{listener.LocalEndpoint}"), StallLimit = TimeSpan.FromSeconds(1),
        });
        Assert.That(result.Error, Does.Contain("restic made no progress for 1s"));
    }

    [Test]
    [Category("Long")]
    public async Task A_dump_returns_from_an_S3_server_with_a_private_CA()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (subject, names) = (new CertificateRequest("CN=s3.test", key, HashAlgorithmName.SHA256), new SubjectAlternativeNameBuilder());
        names.AddIpAddress(IPAddress.Loopback);
        subject.CertificateExtensions.Add(names.Build());
        var now = TimeProvider.System.GetUtcNow();
        using var certificate = subject.CreateSelfSigned(now.AddHours(-1), now.AddHours(1));
        await File.WriteAllTextAsync(_root.Child("s3.crt"), certificate.ExportCertificatePem());
        await File.WriteAllTextAsync(_root.Child("s3.key"), key.ExportPkcs8PrivateKeyPem());
        var ports = ReservedPort.Next(SeaweedServer.PortCount + 1);
        await using var server = await SeaweedServer.StartAsync(
            _root.Child("s3"), "127.0.0.1", ports, [], $"-s3.port.https={ports[^1]}",
            $"-s3.cert.file={_root.Child("s3.crt")}", $"-s3.key.file={_root.Child("s3.key")}");
        _request = _request with
        {
            Access = S3($"https://127.0.0.1:{ports[^1]}") with { CaCertificates = certificate.ExportCertificatePem() },
        };

        await MustAsync(Prepare);
        var saved = await MustAsync(BackUpStream, exchange: new(this, TimeProvider.System)
        {
            Input = (write, ct) => write("rows"u8.ToArray(), ct),
        });
        using var dump = new MemoryStream();
        await MustAsync(RestoreStream, _request with { Snapshot = saved.Snapshot }, new(this, TimeProvider.System)
        {
            Output = (data, ct) => dump.WriteAsync(data, ct).AsTask(),
        });
        Assert.That(dump.ToArray(), Is.EqualTo("rows"u8.ToArray()));
    }

    [Test]
    public async Task A_node_without_restic_says_how_to_install_it()
    {
        _agent = new ResticAgent(this, _root.Child("agent"), TimeProvider.System) { SearchPath = _root.Path };
        Assert.That((await RunAsync(Check)).Error, Does.Contain("apt install restic"));
    }

    [Test]
    public async Task Restic_can_read_a_link_in_the_volume_but_cannot_follow_it()
    {
        if (!Environment.IsPrivilegedProcess)
            Assert.Ignore("needs root");
        await File.WriteAllTextAsync(_root.Child("outside"), "outside");
        File.CreateSymbolicLink($"{DataOf("data")}/link", _root.Path);
        await UseScriptAsync("""
            { cat _data/file _data/link/outside "$PWD/_data/link/outside"; readlink _data/link; } >"$0.read"
            echo '{"message_type":"summary","snapshot_id":"01234567"}'
            """);
        await MustAsync(BackUpLive);
        Assert.That(await File.ReadAllTextAsync(_root.Child("restic.read")), Is.EqualTo($"first{_root.Path}\n"));
        Assert.That(File.Exists($"{DataOf("data")}/link/outside"));
    }

    [Test]
    [Category("Long")]
    public async Task A_slow_consumer_of_a_dump_is_no_stall()
    {
        await UseScriptAsync("exec /usr/bin/head -c 100000000 /dev/zero");
        var pause = Task.Delay(TimeSpan.FromSeconds(6), TimeProvider.System);
        var result = await MustAsync(RestoreStream, _request with { StallLimit = TimeSpan.FromSeconds(2) },
            new(this, TimeProvider.System) { Output = (_, _) => pause });
        Assert.That(result.Bytes, Is.EqualTo(100_000_000));
    }

    /// <summary>Every version reports these in its own way, which a script can produce at will.</summary>
    [TestCase(BackUpLive, "no such file or directory", true)]
    [TestCase(BackUpLive, "input/output error", false)]
    [TestCase(BackUpStopped, "no such file or directory", false)]
    public async Task An_incomplete_snapshot_is_kept_only_if_files_vanished_from_a_live_volume(
        ResticOperation operation, string error, bool isKept)
    {
        await UseScriptAsync($$"""
            [ "$1" = forget ] && echo "$2" >"$0.forgotten" && exit
            echo '{"message_type":"error","error":{"message":"{{error}}"},"item":"/a"}' >&2
            echo '{"message_type":"summary","snapshot_id":"01234567"}'
            exit 3
            """);
        var result = await RunAsync(operation);
        Assert.That((result.Error.Length == 0, result.Warning.Length > 0, File.Exists(_root.Child("restic.forgotten"))),
            Is.EqualTo((isKept, isKept, !isKept)), result.Error);
    }

    [TestCase("/bin/rm _data/file", "$PWD/_data/file", true)]
    [TestCase("/bin/rm _data/file", "_data/file", true)]
    [TestCase("for i in $(seq 50); do /bin/rm _data/file; echo >_data/file; done", "_data/file", true)]
    [TestCase("true", "_data/file", false)]
    public async Task An_error_without_a_cause_is_tolerated_only_if_the_file_was_deleted(string change, string item, bool isKept)
    {
        await UseScriptAsync($$"""
            [ "$1" = forget ] && exit
            {{change}}
            echo '{"message_type":"error","error":{},"during":"archival","item":"'"{{item}}"'"}' >&2
            echo '{"message_type":"summary","snapshot_id":"01234567"}'
            exit 3
            """);
        Assert.That((await RunAsync(BackUpLive)).Error, isKept ? Is.Empty : Does.Contain("could not be read"));
    }

    [Test]
    public async Task An_old_restic_is_refused_before_a_backup([Values(Check, Prepare)] ResticOperation operation)
    {
        await UseScriptAsync("echo 'restic 0.12.1 compiled with go1.18.1 on linux/amd64'");
        Assert.That((await RunAsync(operation)).Error, Does.Contain("restic 0.12.1 is too old"));
    }

    [Test]
    public async Task The_OOM_killer_prefers_restic()
    {
        await UseScriptAsync("""cat /proc/$$/oom_score_adj >"$0.score"; echo restic 0.18.1-dev""");
        await MustAsync(Check);
        Assert.That(await File.ReadAllTextAsync(_root.Child("restic.score")), Is.EqualTo("500\n"));
    }

    async Task<NodeStream> INodeStreams.OpenAsync(NodeId node, StreamRequest request, CancellationToken ct)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, ct);
        var (accepted, stream) = (await listener.AcceptTcpClientAsync(ct), new NodeStream(client.GetStream()));
        _sessions.Add(Task.WhenAll(ServeAsync(), CloseAsync()));
        return stream;

        async Task ServeAsync()
        {
            // The manager enforces the minimum size of a dump without the agent.
            var received = (ResticStreamRequest)request with { MinDumpBytes = 0 };
            using (accepted)
                await _agent.ServeAsync(received, new NodeStream(accepted.GetStream()), CancellationToken.None);
        }

        async Task CloseAsync()
        {
            using (client)
                await stream.Disposed;
        }
    }

    Task<string?> IVolumeRuntime.LocateVolumeAsync(VolumeReference volume, CancellationToken ct) =>
        Task.FromResult<string?>(DataOf(volume.Name));

    Task<string> IVolumeRuntime.CreateVolumeAsync(VolumeReference volume, CancellationToken ct) =>
        Task.FromResult(Directory.CreateDirectory(DataOf(volume.Name)).FullName);

    Task<string?> IVolumeRuntime.FindVolumeUserAsync(VolumeReference volume, CancellationToken ct) => Task.FromResult<string?>(null);

    Task IVolumeRuntime.RemoveVolumeAsync(VolumeReference volume, CancellationToken ct) => throw new NotSupportedException();

    Task IVolumeRuntime.WatchVolumesAsync(Action changed, CancellationToken ct) => throw new NotSupportedException();

    private static VolumeReference Volume(string name) => new() { Name = name, EngineName = name };

    private ResticAccess S3(string server) => _request.Access with
    {
        Location = $"s3:{server}/backups/site", AccessKey = SeaweedServer.AccessKey, SecretKey = SeaweedServer.SecretKey,
    };

    private async Task UseScriptAsync(string script)
    {
        await File.WriteAllTextAsync(_root.Child("restic"), $"#!/bin/sh\n{script}");
        File.SetUnixFileMode(_root.Child("restic"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
        _agent = new ResticAgent(this, _root.Child("agent"), TimeProvider.System) { SearchPath = _root.Path };
    }

    private string DataOf(string volume) => _root.Child($"{volume}/_data");

    private bool IsOurs(int pid) => Programs.ChildrenOf(Environment.ProcessId).Contains(pid);

    private IEnumerable<string> SnapshotIds() =>
        Directory.GetFiles($"{Repository}/snapshots").Select(file => Path.GetFileName(file)[..8]);

    private async Task<ResticResult> RunAsync(
        ResticOperation operation, ResticStreamRequest? request = null, ResticExchange? exchange = null)
    {
        try
        {
            return await (exchange ?? new ResticExchange(this, TimeProvider.System))
                .RunAsync(new NodeId("node"), (request ?? _request) with { Operation = operation }, CancellationToken.None);
        }
        finally
        {
            await Task.WhenAll(_sessions).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<ResticResult> MustAsync(
        ResticOperation operation, ResticStreamRequest? request = null, ResticExchange? exchange = null)
    {
        var result = await RunAsync(operation, request, exchange);
        Assert.That(result.Error, Is.Empty, $"{operation}");
        return result;
    }
}
