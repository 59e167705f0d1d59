using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Tests.Support.Security;

namespace Orchestrator.Tests.Unit.Security;

public sealed class CaRotationsTests
{
    private static readonly DateTimeOffset Now = TestPki.Now;
    private static readonly StoppedClock Clock = new(Now);

    private TestPki _pki = null!;
    private Cluster _cluster = null!;

    [SetUp]
    public void SetUp()
    {
        _pki = new TestPki();
        _cluster = new Cluster { Id = _pki.ClusterId, CaCertificate = _pki.Ca.CertificatePem, CaKey = _pki.Ca.KeyPem };
    }

    [TearDown]
    public void TearDown() => _pki.Dispose();

    [Test]
    public void Each_phase_waits_for_the_nodes_that_are_not_down()
    {
        using var old = _pki.Worker();
        using var offline = _pki.Worker();
        var down = Row(offline) with { Status = new NodeStatus { State = NodeState.Down } };
        var trusting = Begin(_cluster);
        Assert.That(CaRotations.Advance(trusting, [Row(old), down]), Is.Null);
        Assert.That(CaRotations.Advance(trusting, [Row(old) with { Tls = null }]), Is.Null, "an older agent");

        using var both = old.With(old.CertificatePem, CaRotations.RootsOf(trusting));
        var issuing = CaRotations.Advance(trusting, [Row(both), down])!;
        Assert.That(issuing.Rotation!.IsIssuing);
        Assert.That(CaRotations.Pending(issuing, [Row(both), down]).Single().Id, Is.EqualTo(old.NodeId));

        using var renewed = CaRotations.SelfIssue(issuing, old.Peer, Now);
        var done = CaRotations.Advance(issuing, [Row(renewed), down])!;
        Assert.That((done.Rotation, done.CaCertificate, done.CaKey), Is.EqualTo(((CaRotation?)null, renewed.CaPem, issuing.Rotation.CaKey)));
        Assert.That(JoinToken.TryParse(done.WorkerToken, out var token, out _) && token.IsFor(renewed.CaCertificate));
        Assert.That(CaRotations.Pending(done, [Row(renewed), down]).Count(), Is.EqualTo(1), "it still trusts the old CA");
    }

    [Test]
    public void A_cluster_that_never_rotated_sends_no_instructions()
    {
        using var node = _pki.Worker();
        Assert.That(CaRotations.SettingsOf(_cluster, Row(node), 1), Is.Null);
        using var ahead = node.With(node.CertificatePem, CaRotations.RootsOf(Begin(_cluster)));
        Assert.That(CaRotations.SettingsOf(_cluster, Row(ahead), 1)!.Roots.Single(), Is.EqualTo(_cluster.CaCertificate),
            "except to drop a CA that a restored backup does not have");
    }

    [Test, CancelAfter(30_000)]
    public async Task Old_and_new_certificates_connect_during_a_rotation_and_only_new_ones_afterwards(CancellationToken ct)
    {
        var rotating = Begin(_cluster);
        using var first = _pki.Worker();
        using var worker = first.With(first.CertificatePem, CaRotations.RootsOf(rotating));
        using var manager = CaRotations.SelfIssue(rotating, first.Peer with { Role = NodeRole.Manager }, Now);
        var live = new LiveIdentity(manager);
        await using var server = new TlsServer(live, Clock);
        var connector = ClusterConnector.ForNode(new LiveIdentity(worker), Clock);
        await using var accepted = await connector.ConnectAsync(server.Address, ct);
        Assert.That(await server.AcceptedAsync(ct), Is.EqualTo(worker.Peer));

        using var finished = manager.With(manager.CertificatePem, [manager.CaPem]);
        live.Replace(finished);
        await using var refused = await connector.ConnectAsync(server.Address, ct);
        await Assert.CatchAsync(() => server.AcceptedAsync(ct));
        Assert.That(server.Refusals.Single().Problem, Is.EqualTo(PeerProblem.WrongCluster));
    }

    [TestCase(1)]
    [TestCase(CaRotations.KeptCrossSignatures)]
    public void A_node_that_missed_rotations_gets_its_key_signed_by_the_new_CA(int rotations)
    {
        using var node = _pki.Manager();
        var cluster = Enumerable.Range(0, rotations).Aggregate(_cluster, (before, _) => Rotate(before));
        using var next = CaCatchUp.Apply(node, Respond(node, cluster, Row(node)))!;
        Assert.That(next.RootPems.Single(), Is.EqualTo(cluster.CaCertificate));
        Assert.That((next.Peer, next.Validity.NotAfter), Is.EqualTo((node.Peer, node.Validity.NotAfter)));
        Assert.That(CaCatchUp.Apply(next, Respond(next, cluster, Row(node))), Is.Null);
    }

    [Test]
    public void A_node_that_returns_during_a_rotation_only_learns_the_new_CA()
    {
        using var node = _pki.Worker();
        var cluster = Begin(_cluster);
        using var next = CaCatchUp.Apply(node, Respond(node, cluster, Row(node)))!;
        Assert.That(next.RootPems, Is.EqualTo(CaRotations.RootsOf(cluster)));
        Assert.That(next.CertificatePem, Is.EqualTo(node.CertificatePem));
    }

    [Test]
    public void A_manager_that_was_demoted_meanwhile_returns_as_a_worker()
    {
        using var node = _pki.Manager();
        using var next = CaCatchUp.Apply(node, Respond(node, Rotate(_cluster), Row(node) with { Spec = new NodeSpec() }))!;
        Assert.That(next.Role, Is.EqualTo(NodeRole.Worker));
    }

    [Test]
    public void The_old_CA_key_a_removed_node_and_an_expired_certificate_get_no_certificate()
    {
        using var node = _pki.Manager();
        using var other = CaRotations.SelfIssue(_cluster, node.Peer, Now);
        using var expired = _pki.Worker(Now.AddDays(-91));
        var cluster = Rotate(_cluster);
        Assert.Throws<RejectedException>(() => Respond(other, cluster, Row(node)));
        Assert.Throws<RejectedException>(() => Respond(node, cluster, null));
        Assert.That(Assert.Throws<RejectedException>(() => Respond(expired, cluster, Row(expired)))!.Message, Does.Contain("has expired"));
    }

    [Test]
    public void A_node_accepts_neither_an_unendorsed_CA_nor_a_replaced_one()
    {
        using var node = _pki.Worker();
        using var stranger = new TestPki();
        var foreign = Rotate(_cluster with { CaCertificate = stranger.Ca.CertificatePem, CaKey = stranger.Ca.KeyPem });
        Assert.Throws<InvalidDataException>(() => CaCatchUp.Apply(node, Respond(node, foreign, Row(node))));

        using var current = CaRotations.SelfIssue(Rotate(_cluster), node.Peer, Now);
        Assert.Throws<InvalidDataException>(() => CaCatchUp.Apply(current, Respond(current, _cluster, Row(current))));
    }

    [Test]
    public void Tags_of_pushed_images_keep_their_signatures()
    {
        var signature = TagSignature.Sign(_cluster, "web:1@sha256:00", 7);
        Assert.That(TagSignature.Sign(Begin(_cluster), "web:1@sha256:00", 7), Is.EqualTo(signature));
        Assert.That(TagSignature.Sign(Rotate(Rotate(_cluster)), "web:1@sha256:00", 7), Is.EqualTo(signature));
    }

    [Test]
    public void A_supplied_CA_must_be_new_usable_and_valid_for_a_year()
    {
        using var good = CertificateAuthority.Create(Now);
        using var ending = CertificateAuthority.Create(Now.AddYears(-20).AddDays(100));
        using var rsa = RSA.Create(2048);
        using var publicOnly = good.Certificate.GetECDsaPublicKey()!;
        using var imported = CaRotations.Import(good.CertificatePem.ReplaceLineEndings("\r\n"), good.KeyPem, _cluster, Now);
        Assert.That(imported.CertificatePem, Is.EqualTo(good.CertificatePem));
        Refused(ending.CertificatePem, ending.KeyPem, _cluster, "not for the next year");
        Refused(good.CertificatePem, ending.KeyPem, _cluster, "does not belong");
        Refused(good.CertificatePem, rsa.ExportPkcs8PrivateKeyPem(), _cluster, "the CA's key");
        Refused(good.CertificatePem, publicOnly.ExportSubjectPublicKeyInfoPem(), _cluster, "key");
        Refused($"{good.CertificatePem}\n{ending.CertificatePem}", good.KeyPem, _cluster, "not a bundle");
        Refused(_cluster.CaCertificate, _cluster.CaKey, _cluster, "already has this key");
        Refused(_cluster.CaCertificate, _cluster.CaKey, Rotate(_cluster), "an earlier rotation");

        static void Refused(string certificate, string key, Cluster cluster, string why) => Assert.That(
            Assert.Throws<InvalidDataException>(() => CaRotations.Import(certificate, key, cluster, Now))!.Message,
            Does.Contain(why).IgnoreCase);
    }

    private static Cluster Begin(Cluster cluster)
    {
        using var next = CertificateAuthority.Create(Now);
        return CaRotations.Begin(cluster, next, IdSource.Secure);
    }

    private static Cluster Rotate(Cluster cluster) => CaRotations.Advance(CaRotations.Advance(Begin(cluster), [])!, [])!;

    private static CatchUpResponse Respond(NodeIdentity node, Cluster cluster, Node? row) =>
        CaCatchUp.Respond(new CatchUpRequest { Certificate = node.CertificatePem }, cluster, _ => row, Now);

    private static Node Row(NodeIdentity node) => new()
    {
        Id = node.NodeId, Spec = new NodeSpec { Role = node.Role }, Tls = node.Tls,
        Status = new NodeStatus { State = NodeState.Ready },
    };
}
