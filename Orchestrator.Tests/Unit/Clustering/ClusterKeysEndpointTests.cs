using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Clustering;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Support.Security;

namespace Orchestrator.Tests.Unit.Clustering;

public sealed class ClusterKeysEndpointTests
{
    private const string Rotate = """{"CAConfig":{"ForceRotate":1}}""";
    private const string Lock = """{"EncryptionConfig":{"AutoLockManagers":true}}""";

    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync() => _host = await ApiHost.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    public async Task A_rotation_names_the_nodes_that_it_waits_for_and_shows_no_key()
    {
        await AsRotatableAsync();
        Assert.That((await UpdateAsync(Rotate)).Status, Is.EqualTo(200));
        var swarm = await _host.GetAsync("/swarm");
        Assert.That((bool)swarm.Json["RootRotationInProgress"]!);
        Assert.That((string?)swarm.Json["RootRotationPendingNodes"]![0], Is.EqualTo("manager1 (node manager1id)"));
        Assert.That(swarm.Body, Does.Not.Contain("PRIVATE"));
        Assert.That((string?)(await _host.GetAsync("/nodes")).Json[0]!["Description"]!["TLSInfo"]!["CertIssuerPublicKey"],
            Is.Not.EqualTo((string?)swarm.Json["TLSInfo"]!["CertIssuerPublicKey"]));
        Assert.That(CaDiagnosis.OfRotation(_host.State).Single().Summary, Does.Contain("waiting for manager1"));

        Assert.That((await UpdateAsync(Rotate)).Status, Is.EqualTo(200), "the same counter requests nothing");
        var second = await UpdateAsync("""{"CAConfig":{"ForceRotate":2}}""");
        Assert.That((second.Status, second.Message), Is.EqualTo(
            (409, "a CA rotation is already in progress, and is waiting for manager1 (node manager1id)")));
    }

    [Test]
    public async Task An_expiring_CA_is_announced_once_and_resolves_with_its_fix()
    {
        var (now, announcer) = (TimeProvider.System.GetUtcNow(), new ProblemDebouncer());
        await AsRotatableAsync(now.AddYears(-20).AddDays(80));
        Assert.That(await AnnounceAsync(), Has.Count.EqualTo(1));
        var fix = _host.State.All(StoredKinds.Problems)["ca/cluster"].Attributes[ProblemEvents.Fix];
        Assert.That(fix, Does.StartWith("run swarmnet ca --rotate "));

        var address = _host.Address.Replace("http", "tcp", StringComparison.Ordinal);
        Assert.That((await CliRun.RunAsync(["-H", address, "ca", "--rotate", "--detach"])).ExitCode, Is.Zero);
        while (CaRotations.Advance(_host.State.Cluster!, []) is { } next)
            await _host.ApplyAsync(Change.Update(next));
        Assert.That(await AnnounceAsync(), Has.Count.EqualTo(1));
        Assert.That(_host.State.All(StoredKinds.Problems), Is.Empty);

        async Task<List<Change>> AnnounceAsync()
        {
            var made = new List<Change>();
            for (var minute = 0; minute < 5; minute++, now = now.AddMinutes(1))
                foreach (var change in announcer.Decide(_host.State, [.. CredentialProblems.OfCa(_host.State, now)], now).Changes)
                {
                    await _host.ApplyAsync(change);
                    made.Add(change);
                }
            return made;
        }
    }

    [TestCase(91, null, false)]
    [TestCase(89, Severity.Warn, false)]
    [TestCase(31, Severity.Warn, false)]
    [TestCase(29, Severity.Warn, true)]
    [TestCase(-1, Severity.Error, false)]
    public async Task An_expiring_CA_is_reported_and_then_rotated(int daysLeft, Severity? severity, bool rotates)
    {
        await AsRotatableAsync();
        var now = CaRotations.ExpiryOf(_host.State.Cluster!)!.Value.AddDays(-daysLeft);
        Assert.That(CredentialProblems.OfCa(_host.State, now).SingleOrDefault()?.Finding.Severity, Is.EqualTo(severity));

        var loop = new CaExpiryLoop(_host.Store, _host.Proposer, new StoppedClock(now), IdSource.Secure, NullLogger.Instance);
        await loop.CheckAsync(CancellationToken.None);
        await loop.CheckAsync(CancellationToken.None);
        Assert.That(_host.State.Cluster!.Rotation is not null, Is.EqualTo(rotates));
        Assert.That(_host.State.Cluster.CrossSignatures, Has.Length.EqualTo(rotates ? 1 : 0));
    }

    [Test]
    public async Task A_node_that_has_not_reported_its_certificates_prevents_a_rotation()
    {
        await AsRotatableAsync();
        await _host.ApplyAsync(Change.Create(ApiHost.SampleNode("old1", "oldhost")));
        var answer = await UpdateAsync(Rotate);
        Assert.That(answer.Status, Is.EqualTo(503));
        Assert.That(answer.Message, Does.Contain("oldhost (node old1) cannot follow"));
        Assert.That(_host.State.Cluster!.Spec.ForceRotate, Is.Zero);
    }

    [TestCase("""{"CAConfig":{"SigningCACert":"x"}}""", "", "specify both")]
    [TestCase("""{"CAConfig":{"SigningCACert":"x","SigningCAKey":"y"}}""", "", "cannot be read as PEM")]
    [TestCase("""{"CAConfig":{"SigningCACert":"\uFEFFx","SigningCAKey":"y"}}""", "", "without a byte order mark")]
    [TestCase("{}", "&rotateManagerUnlockKey=true", "autolock is not turned on")]
    public async Task A_bad_request_is_refused(string spec, string query, string message)
    {
        await AsRotatableAsync();
        var answer = await UpdateAsync(spec, query);
        Assert.That(answer.Status, Is.EqualTo(400));
        Assert.That(answer.Message, Does.Contain(message));
    }

    [Test]
    public async Task The_unlock_key_changes_only_on_request_and_only_its_own_route_shows_it()
    {
        await _host.AsManagerAsync();
        await UpdateAsync(Lock);
        var key = await KeyAsync();
        Assert.That(key, Does.StartWith("SWMKEY-1-"));
        Assert.That((await _host.GetAsync("/swarm")).Body + (await _host.GetAsync("/info")).Body, Does.Not.Contain("SWMKEY"));
        await UpdateAsync("{}");
        await UpdateAsync(Lock);
        Assert.That(await KeyAsync(), Is.EqualTo(key));
        await UpdateAsync(Lock, "&rotateManagerUnlockKey=true");
        Assert.That(await KeyAsync(), Does.StartWith("SWMKEY-1-").And.Not.EqualTo(key));
        await UpdateAsync("""{"EncryptionConfig":{"AutoLockManagers":false}}""");
        Assert.That(await KeyAsync(), Is.Empty);
    }

    [Test]
    public async Task A_locked_manager_responds_with_Dockers_messages()
    {
        _host.Node.Status = new LocalNodeStatus { Role = LocalNodeRole.Manager, IsLocked = true, Error = NodeRoleErrors.Locked };
        Assert.That((string?)(await _host.GetAsync("/info")).Json["Swarm"]!["LocalNodeState"], Is.EqualTo("locked"));
        Assert.That((await _host.GetAsync("/services")).Message, Does.StartWith("Swarm is encrypted and needs to be unlocked"));
        Assert.That((await _host.PostAsync("/swarm/init", """{"ForceNewCluster":true}""")).Message, Is.EqualTo(NodeRoleErrors.Locked));
        Assert.That((await _host.SendAsync("POST", "/swarm/leave")).Message, Does.StartWith("Swarm is encrypted and locked."));
        Assert.That((await _host.PostAsync("/swarm/unlock", """{"UnlockKey":"x"}""")).Message, Is.EqualTo("invalid key string"));
        var key = UnlockKeys.Create(IdSource.Secure);
        await _host.PostAsync("/swarm/unlock", $$"""{"UnlockKey":"{{key}}\r\n"}""");
        Assert.That(_host.Node.UnlockedWith, Is.EqualTo(UnlockKeys.Parse(key)));
    }

    private async Task AsRotatableAsync(DateTimeOffset? caCreatedAt = null)
    {
        await _host.AsManagerAsync();
        using var ca = CertificateAuthority.Create(caCreatedAt ?? TimeProvider.System.GetUtcNow());
        var node = _host.State.Node(FakeNode.Id)!;
        await _host.ApplyAsync(
            Change.Update(_host.State.Cluster! with { CaCertificate = ca.CertificatePem, CaKey = ca.KeyPem }),
            Change.Update(node with
            {
                Tls = new NodeTls(),
            }));
    }

    private async Task<string?> KeyAsync() => (string?)(await _host.GetAsync("/swarm/unlockkey")).Json["UnlockKey"];

    private Task<Answer> UpdateAsync(string spec, string query = "") =>
        _host.PostAsync($"/swarm/update?version={_host.State.Cluster!.Meta.Version}{query}", spec);
}
