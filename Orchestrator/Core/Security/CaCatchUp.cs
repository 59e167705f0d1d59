using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Model;
using Orchestrator.Core.Transport;

namespace Orchestrator.Core.Security;

/// <summary>
/// Brings back a node that missed a CA rotation. Neither side can verify the other's TLS certificate, so only public
/// data is exchanged: the node verifies the new CA by its predecessor's signature, and the manager signs the public
/// key that the node had before. It does so only for the certificate of the node's latest session. That excludes a
/// certificate forged with the old CA key after the rotation, but not one that opened a session before its end.
/// </summary>
internal static class CaCatchUp
{
    /// <param name="find">returns the node with that id, if there is one</param>
    /// <exception cref="RefusedException">the node cannot come back</exception>
    /// <exception cref="InvalidDataException">the request is malformed</exception>
    public static CatchUpResponse Respond(
        CatchUpRequest request, Cluster cluster, Func<NodeId, Node?> find, DateTimeOffset now)
    {
        using var shown = PemText.ReadCertificate(request.Certificate, "the node's certificate");
        var response = new CatchUpResponse { Successions = cluster.Successions, Roots = CaRotations.RootsOf(cluster) };
        foreach (var pem in response.Roots)
        {
            using var root = CertificateAuthority.ReadCertificate(pem);
            if (CertificateCheck.OfNode(shown, root, cluster.Id, CertificateCheck.ClientAuthentication) is null)
                return response;
        }
        if (PeerIdentity.Of(shown) is not { } peer || peer.ClusterId != cluster.Id || find(peer.NodeId) is not { } node
            || node.Tls?.Certificate != PemText.Fingerprint(request.Certificate))
            throw Refused("is not from the cluster's CA, and belongs to no node of the cluster");
        var left = Validity.Of(shown).NotAfter - now;
        if (left < TimeSpan.Zero)
            throw Refused("has expired");
        left = left < cluster.Spec.CertificateLifetime ? left : cluster.Spec.CertificateLifetime;
        using var ca = CertificateAuthority.IssuerOf(cluster);
        return response with
        {
            Certificate = ca.Issue(
                peer.IsManager ? peer with { Role = node.Spec.Role } : peer, shown.PublicKey, now,
                left > CertificateAuthority.MinLifetime ? left : CertificateAuthority.MinLifetime),
        };
    }

    /// <summary>The node's next identity; null if the response has nothing new for it.</summary>
    /// <exception cref="InvalidDataException">the response does not follow from a trusted CA</exception>
    public static NodeIdentity? Apply(NodeIdentity identity, CatchUpResponse response)
    {
        var trusted = identity.RootPems;
        var proven = trusted.ToList();
        foreach (var succession in response.Successions.TakeLast(CaRotations.KeptSuccessions))
            if (proven.Exists(ca => CertificateAuthority.HasEndorsed(ca, succession)))
                proven.Add(succession.CaCertificate);
        if (!response.Roots.All(proven.Contains))
            throw new InvalidDataException("its CA is not a successor of the CA that this node trusts");
        if (response.Certificate.Length == 0)
        {
            return response.Roots.All(trusted.Contains)
                ? null
                : identity.With(identity.CertificatePem, trusted.Concat(response.Roots));
        }
        var next = identity.With(response.Certificate, response.Roots);
        if (next.NodeId == identity.NodeId && next.ClusterId == identity.ClusterId
            && next.Tls.Issuer != identity.Tls.Issuer)
            return next;
        next.Dispose();
        throw new InvalidDataException("its certificate does not replace the one of this node");
    }

    private static RefusedException Refused(string why) => new(
        StatusCodes.Status403Forbidden,
        $"this node's certificate {why}: run `swarmnet leave --force` on this host, and join again");
}
