using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Upgrades;

namespace Orchestrator.Manager.Api.Clustering;

/// <summary>Starts a CA rotation, and reports its progress.</summary>
internal static class CaWrites
{
    private const int NamesInMessage = 10;

    public static bool IsSupplied(CaConfigDto? config) =>
        config is { SigningCaCert.Length: > 0 } or { SigningCaKey.Length: > 0 };

    public static Cluster Begin(Cluster cluster, CaConfigDto? config, ManagerContext manager)
    {
        var state = manager.Store.Current;
        if (cluster.Rotation is not null)
            throw ApiException.Conflict("a CA rotation is already in progress"
                + (PendingNodes(state) is [_, ..] pending ? $", and is waiting for {Summarize(pending)}" : ""));
        Node[] members = [.. state.Nodes.Values.Where(node => !node.Status.HasLeft)];
        OutdatedNodeGuard.Require(members, "a CA rotation");
        if (Names(members.Where(node => node.Tls is null)) is [_, ..] unable)
            throw ApiException.Unavailable(
                $"the CA cannot be rotated yet, because {Summarize(unable)} cannot follow: a node must have "
                + "connected and reported its certificates. Start or remove each of these nodes",
                ErrorCodes.UpgradeRequired);
        var now = manager.Time.GetUtcNow();
        using var next = IsSupplied(config) ? Import(config!, cluster, now) : CertificateAuthority.Create(now);
        return CaRotations.Begin(cluster, next, manager.Ids);
    }

    /// <summary><c>host2 (node ID)</c> for each node that a rotation is waiting for.</summary>
    public static ImmutableArray<string> PendingNodes(StateSnapshot state) =>
        state.Cluster is { } cluster ? Names(CaRotations.Pending(cluster, state.Nodes.Values)) : [];

    public static string Summarize(ImmutableArray<string> names) => ShortList.Of(names, NamesInMessage);

    private static ImmutableArray<string> Names(IEnumerable<Node> nodes) =>
        [.. nodes.Select(node => $"{node.Description.Hostname} (node {node.Id})").Order(StringComparer.Ordinal)];

    private static CertificateAuthority Import(CaConfigDto config, Cluster cluster, DateTimeOffset now)
    {
        if (config is not { SigningCaCert: { Length: > 0 } certificate, SigningCaKey: { Length: > 0 } key })
            throw ApiException.Bad("CAConfig: specify both the CA certificate (--ca-cert) and its key (--ca-key)");
        try
        {
            return CaRotations.Import(certificate, key, cluster, now);
        }
        catch (InvalidDataException e)
        {
            throw ApiException.Bad($"CAConfig: {e.Message.TrimEnd('.')}. Supply a self-signed CA certificate with a "
                + "subject key identifier, and its new, unencrypted ECDSA P-256 key, both as PEM in UTF-8 "
                + "without a byte order mark");
        }
    }
}
