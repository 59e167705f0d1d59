using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Model;
using Orchestrator.Core.Transport;

namespace Orchestrator.Core.Security;

/// <summary>Recovers a node that missed a CA rotation. Neither side can verify the other's TLS certificate, so only
/// public data is exchanged. The node verifies the new CA by its cross-signature from the previous CA. The manager
/// issues a new certificate for the node's existing public key.</summary>
/// <remarks>The manager accepts only the certificate of the node's latest session. A certificate forged with the old CA
/// key is therefore rejected, unless the attacker connected with it before the rotation completed.</remarks>
public static class CaCatchUp
{
    /// <exception cref="RejectedException">the node's certificate is unknown or has expired</exception>
    /// <exception cref="InvalidDataException">the request is malformed</exception>
    public static CatchUpResponse Respond(
        CatchUpRequest request, Cluster cluster, Func<NodeId, Node?> nodeOf, DateTimeOffset now)
    {
        using var leaf = PemText.ReadCertificate(request.Certificate, "the node's certificate");
        var roots = CaRotations.RootsOf(cluster);
        var response = new CatchUpResponse { CrossSignatures = cluster.CrossSignatures, Roots = roots };
        foreach (var pem in response.Roots)
        {
            using var root = CertificateAuthority.ReadCertificate(pem);
            if (CertificateCheck.OfNode(leaf, root, cluster.Id, CertificateCheck.ClientAuthentication) is null)
                return response; // no error: the certificate is still valid, so the node only needs the roots
        }
        var peer = PeerIdentity.Of(leaf);
        var node = peer?.ClusterId == cluster.Id ? nodeOf(peer.NodeId) : null;
        var latestSessionCertificate = node?.Tls?.Certificate;
        if (peer is null || node is null || latestSessionCertificate != PemText.Fingerprint(request.Certificate))
            throw Rejected("is not from the cluster's CA, and belongs to no node of the cluster");
        var remaining = Validity.Of(leaf).NotAfter - now;
        if (remaining < TimeSpan.Zero)
            throw Rejected("has expired");
        var lifetime = remaining < cluster.Spec.CertificateLifetime ? remaining : cluster.Spec.CertificateLifetime;
        if (lifetime < CertificateAuthority.MinLifetime)
            lifetime = CertificateAuthority.MinLifetime;
        using var ca = CertificateAuthority.IssuerOf(cluster);
        var subject = peer.IsManager ? peer with { Role = node.Spec.Role } : peer; // may demote, never promotes
        return response with { Certificate = ca.Issue(subject, leaf.PublicKey, now, lifetime) };
    }

    /// <summary>The node's next identity; null if the response has nothing new for it.</summary>
    /// <exception cref="InvalidDataException">the response has no chain of signatures from a trusted CA</exception>
    public static NodeIdentity? Apply(NodeIdentity identity, CatchUpResponse response)
    {
        var trusted = identity.RootPems;
        var verified = trusted.ToList();
        foreach (var crossSignature in response.CrossSignatures.TakeLast(CaRotations.KeptCrossSignatures))
            if (verified.Exists(ca => CertificateAuthority.HasSigned(ca, crossSignature)))
                verified.Add(crossSignature.CaCertificate);
        if (!response.Roots.All(verified.Contains))
            throw new InvalidDataException("its CA is not a successor of the CA that this node trusts");
        if (response.Certificate.Length == 0)
            return response.Roots.All(trusted.Contains)
                ? null
                : identity.With(identity.CertificatePem, trusted.Concat(response.Roots));
        var next = identity.With(response.Certificate, response.Roots);
        var isSameNode = next.NodeId == identity.NodeId && next.ClusterId == identity.ClusterId;
        if (isSameNode && next.Tls.Issuer != identity.Tls.Issuer)
            return next;
        next.Dispose();
        throw new InvalidDataException("its certificate does not replace the one of this node");
    }

    private static RejectedException Rejected(string reason) => new(
        StatusCodes.Status403Forbidden,
        $"this node's certificate {reason}: run `swarmnet leave --force` on this host, and join again");
}
