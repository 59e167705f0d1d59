using Orchestrator.Control.Networks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.Executable.Clustering;

internal sealed class ClusterBootstrap(
    CertificateAuthority ca, NodeIdentity identity, ClusterSpec spec, string unlockKey) : IDisposable
{
    /// <inheritdoc cref="Cluster.UnlockKey"/>
    public string UnlockKey => unlockKey;

    public NodeIdentity Identity => identity;

    public static ClusterBootstrap Create(ClusterSpec spec, HostContext context)
    {
        var ca = CertificateAuthority.Create(context.Now);
        var peer = new PeerIdentity(
            new NodeId(context.Ids.Next()), NodeRole.Manager, new ClusterId(context.Ids.Next()));
        using var request = new KeyAndRequest();
        var certificate = ca.Issue(peer, request.RequestPem, context.Now, spec.CertificateLifetime);
        var unlockKey = spec.AutoLock ? UnlockKeys.Create(context.Ids) : "";
        return new ClusterBootstrap(ca, request.Complete(certificate, ca.CertificatePem), spec, unlockKey);
    }

    public Transaction FirstTransaction(
        InitCommand command, string managerAddress, string runtime, HostContext context)
    {
        var cluster = new Cluster
        {
            Id = Identity.ClusterId,
            Meta = ObjectMeta.New(context.Now),
            Spec = spec,
            CaCertificate = ca.CertificatePem,
            CaKey = ca.KeyPem,
            UnlockKey = UnlockKey,
            WorkerToken = JoinToken.Create(ca.Certificate, context.Ids).Reveal(),
            ManagerToken = JoinToken.Create(ca.Certificate, context.Ids).Reveal(),
        };
        var node = NodeSetup.FirstManager(Identity.NodeId, managerAddress, runtime, context);
        node = node with { Spec = node.Spec with { Availability = command.Availability } };
        var routed = new NodeDescription { Networking = new NodeNetworking { Routes = HostRoutes.Read() } };
        var ingress = IngressNetwork.New(
            StateSnapshot.Empty, cluster, new NetworkId(context.Ids.Next()), context.Now,
            node with { Description = routed });
        // A new cluster starts at the newest format, which its only manager supports.
        return Transaction.Of(Change.Create(ingress.Cluster), Change.Create(ingress.Network), Change.Create(node)) with
        {
            Format = Transaction.CurrentFormat,
        };
    }

    public void Dispose() => ca.Dispose();
}
