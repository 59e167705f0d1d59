using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Security;

/// <summary>The identity in a node's certificate.</summary>
public sealed record PeerIdentity(NodeId NodeId, NodeRole Role, ClusterId ClusterId)
{
    public bool IsManager => Role == NodeRole.Manager;

    /// <summary>The node at the other end of a connection that <see cref="TlsPolicy"/> has accepted.</summary>
    /// <returns>null if the peer presented no certificate (a joining host)</returns>
    public static PeerIdentity? Of(X509Certificate2? certificate) =>
        certificate is null ? null : CertificateNames.Parse(certificate.SubjectName);
}
