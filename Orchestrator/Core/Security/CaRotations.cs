using System.Security.Cryptography;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Transport;

namespace Orchestrator.Core.Security;

/// <summary>Rotates the cluster's CA in three phases: all nodes trust the new CA, all nodes get certificates from it
/// (<see cref="CaRotation.IsIssuing"/>), and the old CA is dropped (<see cref="Cluster.Rotation"/> is null again). The
/// cluster also stores each new CA certificate with a signature by the previous CA, as a cross-signature. A node that
/// was down verifies that chain to catch up (<see cref="CaCatchUp"/>).</summary>
public static class CaRotations
{
    /// <summary>A node can catch up after missing this many rotations.</summary>
    public const int KeptCrossSignatures = 16;

    /// <summary>Joins are rejected because the old join tokens may have been stolen along with the old key.</summary>
    public const string JoinRejection =
        "the cluster's CA is being rotated, and no host can join until that is complete: "
        + "then get the new token with `swarmnet join-token worker` on a manager";

    /// <summary>No certificate outlives its CA, so the leader replaces the CA this long before it expires.</summary>
    public static readonly TimeSpan RenewalPeriod = TimeSpan.FromDays(30);

    private static readonly TimeSpan JitterPerNode = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MinCaLifetime = TimeSpan.FromDays(365);

    public static Cluster Begin(Cluster cluster, CertificateAuthority next, IdSource ids)
    {
        using var current = CertificateAuthority.FromPem(cluster.CaCertificate, cluster.CaKey);
        return cluster with
        {
            Rotation = new CaRotation
            {
                CaCertificate = next.CertificatePem,
                CaKey = next.KeyPem,
                WorkerToken = JoinToken.Create(next.Certificate, ids).Reveal(),
                ManagerToken = JoinToken.Create(next.Certificate, ids).Reveal(),
            },
            CrossSignatures =
                [.. cluster.CrossSignatures.TakeLast(KeptCrossSignatures - 1), current.CrossSign(next.CertificatePem)],
            TagKey = TagSignature.StableKey(cluster), // keeps what was signed with the old CA key valid
        };
    }

    /// <summary>When the cluster's CA expires; null if it has none yet.</summary>
    public static DateTimeOffset? ExpiryOf(Cluster cluster)
    {
        if (cluster.CaCertificate.Length == 0)
            return null;
        using var certificate = CertificateAuthority.ReadCertificate(cluster.CaCertificate);
        return Validity.Of(certificate).NotAfter;
    }

    /// <summary>Begins a rotation to a generated CA; null unless the current one is about to expire.</summary>
    public static Cluster? BeginIfExpiring(Cluster cluster, DateTimeOffset now, IdSource ids)
    {
        // If the CA seems to have expired already, the clock is probably wrong, and a new CA would not be valid yet.
        if (cluster.Rotation is not null || ExpiryOf(cluster) is not { } end || now < end - RenewalPeriod || now > end)
            return null;
        using var next = CertificateAuthority.Create(now);
        return Begin(cluster, next, ids);
    }

    /// <summary>The cluster in the next phase; null without a rotation, or while a node is pending. Pure.</summary>
    public static Cluster? Advance(Cluster cluster, IEnumerable<Node> nodes)
    {
        if (cluster.Rotation is not { } rotation || Pending(cluster, nodes).Any())
            return null;
        return rotation.IsIssuing
            ? cluster with
            {
                CaCertificate = rotation.CaCertificate,
                CaKey = rotation.CaKey,
                WorkerToken = rotation.WorkerToken,
                ManagerToken = rotation.ManagerToken,
                Rotation = null,
            }
            : cluster with { Rotation = rotation with { IsIssuing = true } };
    }

    /// <summary>The nodes that have not completed the current phase, or that still trust a replaced CA. Pure.</summary>
    public static IEnumerable<Node> Pending(Cluster cluster, IEnumerable<Node> nodes)
    {
        if (cluster.CrossSignatures.IsEmpty)
            return [];
        var newest = PemText.Fingerprint(RootsOf(cluster)[^1]);
        return nodes.Where(node => !node.IsDown && cluster.Rotation switch
        {
            null => node.Tls is { } tls && tls.Roots.Any(root => root != newest),
            { IsIssuing: true } => node.Tls?.Issuer != newest,
            _ => node.Tls?.Roots.Contains(newest) != true,
        });
    }

    /// <summary>PEM of each CA that the cluster trusts, the newest last.</summary>
    public static ImmutableArray<string> RootsOf(Cluster cluster) =>
        cluster.Rotation is { } next ? [cluster.CaCertificate, next.CaCertificate] : [cluster.CaCertificate];

    /// <summary>The trust settings to send to a node; null if it needs none. Pure.</summary>
    public static TrustSettings? SettingsOf(Cluster? cluster, Node? node, int nodeCount)
    {
        // If there was no rotation, a node has a second trusted CA only if the cluster was restored from an old backup.
        var trustsSeveralCas = node?.Tls is { Roots.Length: > 1 };
        if (cluster is null || (cluster.CrossSignatures.IsEmpty && !trustsSeveralCas))
            return null;
        var roots = RootsOf(cluster);
        return new TrustSettings
        {
            Roots = roots,
            Issuer = cluster.Rotation is { IsIssuing: false } ? "" : PemText.Fingerprint(roots[^1]),
            MaxJitter = node?.Spec.Role == NodeRole.Manager ? TimeSpan.Zero : JitterPerNode * nodeCount,
        };
    }

    /// <summary>Issues a manager's own certificate from the newest CA. A node that does not trust that CA yet can
    /// verify it by the previous CA's signature, but a node that finished the rotation rejects the old CA.</summary>
    /// <exception cref="InvalidDataException">the stored certificate or key is malformed</exception>
    public static NodeIdentity SelfIssue(Cluster cluster, PeerIdentity manager, DateTimeOffset now)
    {
        var roots = RootsOf(cluster);
        using var ca = CertificateAuthority.FromPem(roots[^1], cluster.Rotation?.CaKey ?? cluster.CaKey);
        using var key = new KeyAndRequest();
        var certificate = ca.Issue(manager, key.RequestPem, now, cluster.Spec.CertificateLifetime);
        return key.Complete(certificate, string.Join('\n', roots));
    }

    /// <summary>Reads a CA that a user supplies, and checks that its node certificates would be accepted.</summary>
    /// <exception cref="InvalidDataException">the CA cannot be used</exception>
    public static CertificateAuthority Import(string certificatePem, string keyPem, Cluster cluster, DateTimeOffset now)
    {
        if (PemText.Blocks(certificatePem).Length > 1)
            throw new InvalidDataException("the CA certificate must be a single root certificate, not a bundle");
        var ca = CertificateAuthority.FromPem(certificatePem, keyPem);
        try
        {
            Check(ca, cluster, now);
            return ca;
        }
        catch (Exception e) when (e is InvalidDataException or CryptographicException or PeerException)
        {
            ca.Dispose();
            throw new InvalidDataException(e.Message, e);
        }
    }

    private static void Check(CertificateAuthority ca, Cluster cluster, DateTimeOffset now)
    {
        var validity = Validity.Of(ca.Certificate);
        if (!validity.Contains(now) || !validity.Contains(now + MinCaLifetime))
            throw new InvalidDataException($"the CA certificate is valid from {validity}, not for the next year");
        using var current = CertificateAuthority.ReadCertificate(cluster.CaCertificate);
        if (current.GetPublicKey().AsSpan().SequenceEqual(ca.Certificate.GetPublicKey()))
            throw new InvalidDataException("the cluster's CA already has this key");
        if (cluster.CrossSignatures.Any(former => CertificateAuthority.HasSigned(ca.CertificatePem, former)))
            throw new InvalidDataException("an earlier rotation replaced this key");
        using var key = new KeyAndRequest();
        var id = new string('0', IdSource.Length);
        var peer = new PeerIdentity(new NodeId(id), NodeRole.Manager, new ClusterId(id));
        using var sample = key.Complete(
            ca.Issue(peer, key.RequestPem, now, CertificateAuthority.MinLifetime), ca.CertificatePem);
        if (CertificateCheck.OfManager(sample.Certificate, ca.Certificate, null, now) is { } problem)
            throw problem;
    }
}
