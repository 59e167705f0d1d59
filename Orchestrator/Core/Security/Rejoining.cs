using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Security;

/// <summary>Lets a worker that cannot connect rejoin as the same node, with its labels and volumes. It needs both the
/// node's key and a current join token, so an expired certificate alone grants nothing.</summary>
public static class Rejoining
{
    public static FormerIdentity Prove(NodeIdentity former, string certificateRequest, bool isRequired)
    {
        using var key = former.Certificate.GetECDsaPrivateKey()!;
        return new FormerIdentity
        {
            Certificate = former.CertificatePem,
            Signature = key.SignData(Encoding.UTF8.GetBytes(certificateRequest), HashAlgorithmName.SHA256),
            IsRequired = isRequired,
        };
    }

    /// <returns>the node whose key has signed the request; null if there is none</returns>
    /// <exception cref="InvalidDataException">the certificate is malformed</exception>
    public static Node? Verify(JoinRequest request, Cluster cluster, X509Certificate2 ca, Func<NodeId, Node?> find)
    {
        if (request.Former is not { } former)
            return null;
        using var leaf = PemText.ReadCertificate(former.Certificate, "the node's former certificate");
        using var key = leaf.GetECDsaPublicKey();
        if (key is null || PeerIdentity.Of(leaf) is not { } peer || find(peer.NodeId) is not { } node)
            return null;
        // After a CA rotation, only the record of the node's last session vouches for the certificate.
        var isGenuine = node.Tls?.Certificate == PemText.Fingerprint(former.Certificate)
            || CertificateCheck.OfNode(leaf, ca, cluster.Id, CertificateCheck.ClientAuthentication) is null;
        var signed = Encoding.UTF8.GetBytes(request.CertificateRequest);
        return isGenuine && key.VerifyData(signed, former.Signature.Span, HashAlgorithmName.SHA256) ? node : null;
    }
}
